// The view of one service: its state, orders, reasons, dependencies, configuration, failures and history.
import { h, patch } from './dom.js';
import { failureList } from './failures.js';
import { base, plain, some, when } from './format.js';
import { dependencyGraph } from './graph.js';
import { orderButton } from './orders.js';
import { find, isDevice, kindOf, members, nodesOf, stateOf } from './resources.js';
import { details, live, load } from './store.js';
import { serviceTable } from './table.js';
import { moments, timeline } from './timeline.js';
import { card, empty, heading, icon, loaded, pairs, serviceLink } from './widgets.js';

/** The score that stands for INFINITY. */
const INFINITY = 1000000;

const order = (on, label, verb, more = {}) => ({ label, verb: `${label} ${on}`, do: verb, on, target: 'resource', ...more });

/** moveButton moves a resource, or the promoted role of a clone. Other clones have nothing to move. */
function moveButton(on, parts, top, status) {
  const promoted = parts.some(p => p.role === 'Promoted' || p.role === 'Unpromoted');
  const here = nodesOf(promoted ? parts.filter(p => p.role === 'Promoted') : parts);
  const nodes = status.nodes.filter(n => n.online && !n.unclean && !n.standby && String(here) !== n.name).map(n => n.name);
  if (!nodes.length || top.kind === 'clone' && !promoted) return null;
  return orderButton(order(on, promoted ? 'Move promoted role' : 'Move', 'move', { verb: `Move ${promoted ? 'the promoted role of ' : ''}${on} to`, nodes, promoted }));
}

function orders(on, parts, top, status) {
  const running = nodesOf(parts);
  const managed = parts.every(p => p.managed);
  const bannable = [...new Set([...running, ...status.nodes.map(n => n.name)])];
  const stopped = stateOf(on, parts, status).text === 'Stopped';
  const startable = !managed || members({ resources: parts }).some(m => !nodesOf(m.parts).length);
  return [
    startable && orderButton(order(on, 'Start', 'start'), stopped ? 'primary' : ''),
    !stopped && orderButton(order(on, 'Stop', 'stop')),
    running.length > 0 && managed && orderButton(order(on, 'Restart', 'restart')),
    moveButton(on, parts, top, status),
    orderButton(order(on, 'Ban', 'ban', { verb: `Ban ${on} from`, nodes: bannable })),
    managed ? orderButton(order(on, 'Start maintenance', 'maintenance', { verb: `Start maintenance of ${on}` })) : [
      orderButton(order(on, 'End maintenance', 'ready', { verb: `End maintenance of ${on}` })), orderButton(order(on, 'Manage', 'manage'))],
  ];
}

function pin(p) {
  const what = p.ban ? 'ban' : 'pin';
  const text = `${p.resource}${p.promoted ? ' (promoted)' : ''} is ${p.ban ? 'banned from' : 'pinned to'} ${p.node}`;
  const means = p.ban ? 'It does not run there, even if no other node is left.' : 'It returns there whenever it can.';
  return h('div.callout.info.pin', { 'data-key': text }, icon('pin'),
    h('span', h('b', text, p.until ? ` until ${when(p.until)}. ` : '. '), means),
    orderButton(order(p.resource, `Remove ${what}`, 'clear', { verb: `Remove the ${what} of ${p.resource}`, node: p.node })));
}

function why(id, status, question) {
  const choose = (name, label, options) => h('select', { id: name, 'aria-label': label, onchange: e => { question[name] = e.target.value; live.redraw(); } },
    h('option', { value: '' }, `${label} …`), options.map(text => h('option', text)));
  const names = status.nodes.map(n => n.name);
  const query = new URLSearchParams({ resource: id, ...question });
  const answer = load(`/api/why?${query}`, live.view.index); // promotion scores and other attributes count too
  return card('Why is it here?',
    h('div.tools', choose('node', 'Why not on', names), choose('if', 'What if', names.flatMap(n => [`node ${n} lost`, `node ${n} standby`]))),
    h('div.body.why', { id: 'why', 'aria-live': 'polite' },
      loaded(answer, ({ text }) => text.trim().split('\n').filter(Boolean).map(line => h(/^\s/.test(line) ? 'p.reason' : 'p', plain(line))))));
}

function failCounts(list) {
  const limit = c => c.threshold > 0 && c.threshold < INFINITY ? ` of ${c.threshold} allowed` : '';
  return list.length > 0 && pairs(list.map(c => [`${c.resource} on ${c.node}`,
    c.count >= INFINITY ? 'May not run there until it is cleaned up' : `Fail count ${c.count}${limit(c)}`]));
}

function settings(title, list, none) {
  if (!list.length && !none) return null;
  return card(title, null, list.length ? pairs(list.map(s => [s.name, h('code', s.value)])) : empty(none));
}

const constraints = list => list.length ? h('ul.rows', list.map(k => h('li', h('code.statement', k.text)))) : empty('No constraint applies to it.');

export default function view(root, id) {
  const question = { node: '', if: '' };
  const crumb = ['/status', 'Status'];
  return () => {
    const { status, statusOnly, looks, revision } = live.view;
    const found = find(status, id);
    if (!found) return patch(root, heading({ crumb, title: id }), empty('There is no such resource in the cluster.'));
    const { resource, parts, top } = found;
    const target = top.kind === 'clone' || top.kind === 'bundle' ? top.id : id; // an instance takes no orders of its own
    const ids = new Set([id, top.id, ...parts.map(p => base(p.id))]);
    const failures = status.failures?.filter(f => parts.some(p => base(p.id) === base(f.resource))) ?? [];
    const running = nodesOf(parts);
    const inside = resource.kind ? members(resource) : [];
    const only = inside.length === 1 ? inside[0].id : id; // a clone is described by its primitive
    const described = name => statusOnly ? { error: 'Your role does not show the configuration.' }
      : load('/api/service?id=' + encodeURIComponent(name), [revision, failures.map(f => f.time)], 300);
    const [about, own] = [described(id), described(only)];
    const failed = failures.length > 0 || about.data?.fail_counts.length > 0;
    const known = details();
    const addresses = [...ids].map(name => known.addresses[name]).filter(Boolean);
    const text = [isDevice(resource) ? 'Fence device' : kindOf(resource), !resource.kind && ` · ${resource.agent}`,
      top.id !== id && [` · in ${top.kind} `, serviceLink(top.id)], running.length > 0 && ` · on ${some(running)}`,
      addresses.length > 0 && ` · ${some(addresses)}`, about.data?.description && ` · ${about.data.description}`];
    patch(root,
      heading({ crumb, title: id, state: stateOf(target, parts, status), text, tools: orders(target, parts, top, status) }),
      looks && h('p.callout.info', { id: 'looks', 'data-key': 'looks' }, icon('info'), h('span', looks)),
      known.pins.filter(p => ids.has(p.resource)).map(pin),
      h('div.columns', { 'data-key': 'columns' },
        h('div.stack',
          failed && card('Failures', orderButton(order(target, 'Clean up', 'cleanup')),
            failureList(failures), about.data && failCounts(about.data.fail_counts)),
          resource.kind && card(resource.kind === 'group' ? 'Members' : 'Instances', null, serviceTable([top], status, known)),
          card('Dependencies', null, loaded(about, data => dependencyGraph(data.graph, status))),
          !statusOnly && why(id, status, question),
          card('History', null, h('div', { id: 'happened' }, loaded(moments(only), list => timeline(list.slice(0, 12)))))),
        h('div.stack.side',
          own.data && inside.length < 2 && [settings('Parameters', own.data.parameters, 'None is set.'),
            settings('Operations', own.data.operations, 'None is configured, so it is not monitored.')],
          card('Constraints', null, loaded(about, data => constraints(data.constraints))),
          about.data && settings('Options', [...about.data.meta, ...only !== id && own.data ? own.data.meta : []]),
          !failed && card('Failures', null, empty('No failure is on record.')))));
  };
}
