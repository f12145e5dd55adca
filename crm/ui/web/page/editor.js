// A text editor for TOML with line numbers, colours, and problems at their lines. A transparent textarea lies over a
// drawing of the lines that are in sight, so that a long text costs no more than a short one.
import { h } from './dom.js';

const TOKENS = /(#.*)|("(?:[^"\\]|\\.)*"?|'[^']*'?)|(^\s*\[[^#]*)|([\w.-]+(?=\s*=))|(\b(?:true|false|\d[\d._]*)\b)/g;
const CLASSES = ['comment', 'string', 'table', 'key', 'number'];

/** Longer lines get no colours. */
const COLOURED = 2000;

function coloured(line) {
  if (line.length > COLOURED) return line;
  const parts = [];
  let end = 0;
  for (const match of line.matchAll(TOKENS)) {
    parts.push(line.slice(end, match.index), h(`span.${CLASSES[match.slice(1).findIndex(Boolean)]}`, match[0]));
    end = match.index + match[0].length;
  }
  return [parts, line.slice(end)];
}

/** brief drops the name of the object or key from a message, since it stands at that line. */
const brief = text => text.replace(/^(?:[a-z]+ )?[\w.-]+: /, '');

export class Editor {
  /** @param {() => void} onEdit is called when somebody has typed. */
  constructor(onEdit) {
    this.lines = [''];
    this.problems = [];
    this.numbers = h('div.numbers', { 'aria-hidden': 'true' });
    this.drawing = h('div.drawing', { 'aria-hidden': 'true' });
    this.input = h('textarea', { id: 'definition', spellcheck: 'false', wrap: 'off', autocapitalize: 'off', autocomplete: 'off',
      'aria-label': 'Configuration in TOML', 'aria-describedby': 'problems' });
    this.element = h('div.editor', h('div.gutter', this.numbers), h('div.sheet', this.drawing, this.input));
    this.input.addEventListener('input', () => {
      this.changed();
      onEdit();
    });
    this.input.addEventListener('scroll', () => this.draw());
    new ResizeObserver(() => this.draw()).observe(this.input);
  }

  get text() { return this.input.value; }

  set text(text) {
    this.input.value = text;
    this.changed();
  }

  get lineHeight() { return parseFloat(getComputedStyle(this.input).lineHeight) || 20; }

  changed() {
    this.lines = this.text.split('\n');
    this.mark([]);
  }

  /** mark shows problems, each {line, text, tone}, until the text changes. */
  mark(problems) {
    this.problems = problems;
    this.input.ariaInvalid = String(problems.some(p => p.tone === 'bad'));
    this.draw();
  }

  /** goTo puts the cursor at a place, and brings it into sight. Lines and columns count from 1. */
  goTo(line, column = 1) {
    const at = this.lines.slice(0, line - 1).reduce((sum, text) => sum + text.length + 1, column - 1);
    this.input.focus();
    this.input.setSelectionRange(at, at);
    this.input.scrollTo(0, line * this.lineHeight - this.input.clientHeight / 2);
  }

  draw() {
    const { scrollTop, scrollLeft, clientHeight } = this.input;
    const height = this.lineHeight;
    const first = Math.max(0, Math.floor(scrollTop / height) - 1);
    const shown = this.lines.slice(first, first + Math.ceil(clientHeight / height) + 2)
      .map((text, i) => ({ text, number: first + i + 1, problem: this.problems.find(p => p.line === first + i + 1) }));
    this.numbers.replaceChildren(...shown.map(l => h(`div.${l.problem?.tone ?? ''}`, l.number)));
    this.drawing.replaceChildren(...shown.map(l => h(`div.${l.problem?.tone ?? ''}`, coloured(l.text), l.problem && h('em', brief(l.problem.text)))));
    this.numbers.style.transform = `translateY(${first * height - scrollTop}px)`;
    this.drawing.style.transform = `translate(${-scrollLeft}px, ${first * height - scrollTop}px)`;
  }
}
