// The view of one decision: what it ordered, and the cluster as it was then.
import { h, patch } from './dom.js';
import { plain, when } from './format.js';
import { nodeState } from './nodes.js';
import { load } from './store.js';
import { serviceTable } from './table.js';
import { card, empty, heading, icon, loaded, pill } from './widgets.js';

/** So many services are listed: first those that the decision names. */
const MOST = 100;

/** inOrder sorts steps so that each comes after those that it waits for. */
function inOrder(steps) {
  const sorted = new Set();
  const seen = new Set();
  const visit = step => {
    if (seen.has(step)) return;
    seen.add(step);
    step.after?.forEach(i => visit(steps[i]));
    sorted.add(step);
  };
  steps.forEach(visit);
  return [...sorted];
}

function decision({ status, does, steps }) {
  const named = new Set(does.flatMap(line => line.split(/[\s:]+/)));
  const touched = r => named.has(r.id.split(':')[0]) || !!r.resources?.some(touched);
  const resources = [...status.resources.filter(touched), ...status.resources.filter(r => !touched(r))].slice(0, MOST);
  return h('div.columns', { id: 'past' },
    h('div.stack',
      card('What was decided', null, does?.length ? h('ul.rows', does.map(line => h('li', icon('arrow'), h('div', plain(line))))) : empty('Nothing was to be done.')),
      card('Resources at that time', null, serviceTable(resources, status))),
    h('div.stack.side',
      card('Nodes at that time', null, h('ul.rows', status.nodes.map(n => h('li', icon('node'), h('div', n.name), pill(nodeState(n)))))),
      steps && card('Planned steps', null, h('ul.rows', inOrder(steps).map(step => h('li', h('div', step.text,
        step.after && h('p.soft', 'after ', step.after.map(i => steps[i].text).join(', ')))))))));
}

export default function view(root, id) {
  return () => {
    const entry = load('/api/then?id=' + encodeURIComponent(id), '');
    const made = entry.data?.decision;
    patch(root,
      heading({ crumb: ['/history', 'History'], title: `Decision ${id}` }),
      made && h('p.callout.info', icon('busy'), h('span', `This is the past: the cluster as ${made.node} saw it at ${when(made.time)}.`)),
      loaded(entry, data => decision({ ...data, does: data.does ?? [] })));
  };
}
