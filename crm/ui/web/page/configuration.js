// The view Configuration: the whole configuration in an editor, with its plan beside it.
import { h, patch } from './dom.js';
import { keepDraft, readDraft } from './draft.js';
import { Editor } from './editor.js';
import { apply, canApply, makePlan, planView, refused } from './plan.js';
import { ask, live } from './store.js';
import { heading, icon, pill } from './widgets.js';

/** A text up to this length is planned when the typing pauses. A longer one costs too much for that. */
const PLANNED_AT_ONCE = 100000;
const PAUSE = 700;

class ConfigurationView {
  constructor(root) {
    this.stored = null; // {text, base} as the cluster has it
    this.base = ''; // digest of the configuration that the text in the editor comes from
    this.revision = -1;
    this.plan = null;
    this.message = '';
    this.busy = false;
    this.kept = true;
    this.timer = 0;
    this.editor = new Editor(() => this.edited());
    this.editor.input.readOnly = true;
    this.head = h('header');
    this.side = h('section.card.plan');
    const add = h('a.button', { href: '/configuration/add' }, icon('plus'), 'Add a service');
    root.append(heading({ title: 'Configuration', text: 'The whole configuration as TOML. Nothing changes until you apply the plan.', tools: add }),
      h('div.columns.wide', h('section.card', this.head, this.editor.element), this.side));
  }

  get dirty() { return !!this.stored && this.editor.text !== this.stored.text; }

  /** fetch loads the configuration. It replaces the text only if nobody has edited that. */
  async fetch() {
    try {
      const fresh = await ask('/api/definition');
      const draft = this.stored ? this.dirty && { text: this.editor.text, base: this.base } : readDraft();
      const shown = draft && draft.text !== fresh.text ? draft : fresh;
      this.stored = fresh;
      this.base = shown.base;
      if (this.editor.text !== shown.text) this.editor.text = shown.text;
      this.editor.input.readOnly = false;
      this.keep();
    } catch (error) {
      this.plan = refused(error);
    }
    this.draw();
  }

  keep() {
    if (!this.dirty) this.base = this.stored.base;
    this.kept = keepDraft(this.dirty ? { text: this.editor.text, base: this.base } : null);
    this.plan = null;
    clearTimeout(this.timer);
    if (this.dirty && this.editor.text.length < PLANNED_AT_ONCE) this.timer = setTimeout(() => this.preview(), PAUSE);
  }

  edited() {
    this.message = '';
    this.keep();
    this.draw();
  }

  async preview() {
    clearTimeout(this.timer);
    const text = this.editor.text;
    const plan = await makePlan({ text, base: this.base });
    if (text !== this.editor.text) return;
    this.plan = plan;
    this.editor.mark(plan.problems);
    this.draw();
  }

  discard() {
    if (!confirm('Discard your edits, and load the configuration of the cluster?')) return;
    this.editor.text = this.stored.text;
    this.edited();
  }

  async apply() {
    this.busy = this.editor.input.readOnly = true;
    this.draw();
    try {
      await apply(this.plan);
      this.stored.text = this.editor.text;
      this.message = 'The changes were applied.';
      this.editor.mark([]);
      await this.fetch();
    } catch (error) {
      this.plan = refused(error);
    }
    this.busy = this.editor.input.readOnly = false;
    this.draw();
  }

  draw() {
    const { revision, looks } = live.view;
    if (revision !== this.revision && !this.busy) {
      this.revision = revision;
      this.fetch();
    }
    const outdated = this.dirty && this.base !== this.stored.base;
    const draft = outdated ? { tone: 'bad', text: 'The cluster has changed since' }
      : { tone: this.kept ? 'busy' : 'warn', text: this.kept ? 'Draft, not applied' : 'Draft is lost on a reload' };
    const action = (label, kind, enabled, onclick) => h(`button.${kind}`, { disabled: !enabled || this.busy, onclick }, label);
    patch(this.head, h('div.title', h('h2', 'Editor'), h('span', { id: 'draft', role: 'status' }, this.dirty && pill(draft))),
      action('Discard edits', '', this.dirty, () => this.discard()));
    patch(this.side, h('header', h('h2', 'Plan')),
      h('div.body', { id: 'editplan', 'aria-live': 'polite' },
        looks && h('p.callout.info', icon('info'), h('span', looks)),
        this.message && h('p.callout.ok', icon('ok'), h('span', this.message, ' ', h('a', { href: '/status' }, 'Show the status'))),
        this.plan ? planView(this.plan, (line, column) => this.editor.goTo(line, column))
          : h('p.soft', 'Edit the text to see what would change, what would start, stop or move, and how long services would be down.')),
      h('footer', action('Preview changes', '', this.dirty, () => this.preview()),
        action('Apply changes', this.plan?.outages ? 'danger.solid' : 'primary', canApply(this.plan) && !looks, () => this.apply())));
  }
}

export default function view(root) {
  const configuration = new ConfigurationView(root);
  return () => configuration.draw();
}
