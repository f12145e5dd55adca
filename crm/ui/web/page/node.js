// The view of one node: its state, what runs on it, its history, and the orders for it.
import { h, patch } from './dom.js';
import { failureList } from './failures.js';
import { nodeFacts, nodeKind, nodeState } from './nodes.js';
import { orderButton } from './orders.js';
import { primitives } from './resources.js';
import { details, live } from './store.js';
import { serviceTable } from './table.js';
import { moments, timeline } from './timeline.js';
import { card, empty, heading, icon, loaded, pairs } from './widgets.js';

/** So many services are listed. The search of Status finds the others. */
const MOST = 100;

export default function view(root, name) {
  const crumb = ['/status', 'Status'];
  const order = (label, verb, kind, text = label) => orderButton({ label, verb: text, do: verb, on: name, target: 'node' }, kind);
  return () => {
    const { status, looks } = live.view;
    const n = status.nodes.find(x => x.name === name);
    if (!n) return patch(root, heading({ crumb, title: name }), empty('There is no such node in the cluster.'));
    const here = status.resources.filter(r => primitives(r).some(p => p.nodes?.includes(name)));
    const failures = status.failures?.filter(f => f.node === name) ?? [];
    const attributes = Object.entries(n.attributes ?? {}).filter(([key]) => !/^(fail-count|last-failure)-/.test(key));
    const tools = [
      n.standby ? order('End standby', 'online', 'primary', `End the standby of ${name}`) : order('Put in standby', 'standby', '', `Put ${name} in standby`),
      n.maintenance ? order('End maintenance', 'ready', 'primary', `End maintenance of ${name}`)
        : order('Start maintenance', 'maintenance', '', `Start maintenance of ${name}`),
    ];
    const fencing = n.launcher ? `stops ${n.launcher}` : `cuts the power of ${name} or resets it`;
    patch(root,
      heading({ crumb, title: name, state: nodeState(n), text: name === status.leader ? 'Node · leader of the cluster' : nodeKind(n) ?? 'Node', tools }),
      looks && h('p.callout.info', { 'data-key': 'looks' }, icon('info'), h('span', looks)),
      h('div.columns', { 'data-key': 'columns' },
        h('div.stack',
          failures.length > 0 && card('Failures', null, failureList(failures)),
          card('Resources', null, here.length ? serviceTable(here.slice(0, MOST), status, details()) : empty('Nothing runs here.'),
            here.length > MOST && h('footer.soft', `${here.length - MOST} more: search for ${name} under Status.`)),
          card('History', null, loaded(moments(name), list => timeline(list.slice(0, 12))))),
        h('div.stack.side',
          card('Details', null, pairs(nodeFacts(n))),
          attributes.length > 0 && card('Attributes', null, pairs(attributes.map(([key, value]) => [key, h('code', value)]))),
          h('section.card.dangerous', { 'data-key': 'danger' }, h('header', h('h2', icon('power'), 'Danger zone')),
            h('div.body', h('p', `Fencing ${fencing}, without stopping anything first. For planned work use standby.`),
              h('div.tools', order(`Fence ${name}`, 'fence', 'danger.solid'), n.unclean && order(`Confirm that ${name} is off`, 'clearstate', 'danger')))))));
  };
}
