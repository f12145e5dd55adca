// The plan of a text of the configuration, for the editor and for the form that adds a service.
import { h } from './dom.js';
import { plain } from './format.js';
import { ask } from './store.js';
import { icon } from './widgets.js';

/** problem takes the place out of a message: {line, column, text, tone}. line is 0 if it has none. */
function problem(message, tone) {
  const [, line, column, text] = message.match(/^definition\.toml(?::(\d+):(\d+))?: (.*)$/s) ?? [];
  return { line: Number(line ?? 0), column: Number(column ?? 1), text: (text ?? message).replace(/^(error|warning): /i, ''), tone };
}

/** refused is the plan of something that cannot be planned at all. */
export const refused = error => ({ refused: true, problems: error.message.split(/\n(?!Hint: )/).map(text => problem(text, 'bad')) });

/** makePlan asks what a text would do: {text, base}. The result has request, for apply, and problems. It never throws. */
export async function makePlan(edit) {
  try {
    const plan = await ask('/api/definition/plan', edit);
    const problems = [...(plan.errors ?? []).map(text => problem(text, 'bad')), ...(plan.warnings ?? []).map(text => problem(text, 'warn'))];
    return { ...plan, problems, request: { ...edit, plan: plan.plan } };
  } catch (error) {
    return refused(error);
  }
}

export const canApply = plan => !!plan && !plan.refused && plan.changes.length > 0;

export const apply = plan => ask('/api/definition/apply', plan.request);

/** planView draws a plan. With goTo each problem leads to its line. */
export function planView(plan, goTo = undefined) {
  const list = (title, lines) => lines?.length > 0 && [h('h3', title), h('ul', lines.map(text => h('li', text)))];
  return [
    h('div.effects', { id: 'problems' }, plan.problems.map(p => h(`p.callout.${p.tone}`, icon(p.tone), h('span',
      goTo && p.line > 0 && [h('button.link', { type: 'button', onclick: () => goTo(p.line, p.column) }, `Line ${p.line}`), ' '], p.text)))),
    plan.changes && (plan.changes.length ? [
      h('h3', 'Changes'), h('pre.diff', plan.changes.map(text => h(`span.${{ '+': 'added', '-': 'removed' }[text.trim()[0]] ?? ''}`, text))),
      list('What will happen', plan.actions.length ? plan.actions.map(plain) : ['No resource is started, stopped or moved.']),
      list('Expected downtime', plan.outages),
    ] : h('p.soft', 'Nothing would change.')),
  ];
}
