// The table of services: groups with their members, and where each runs.
import { h } from './dom.js';
import { count, some } from './format.js';
import { agentName, instanceState, kindOf, members, nodesOf, primitives, stateOf } from './resources.js';
import { icon, nodeLink, pill, serviceLink, tag } from './widgets.js';

/** Up to so many nodes each has a column. */
const COLUMNS = 5;

const MARKS = { ok: 'check', bad: 'cross' };

function mark(parts, node, status) {
  const here = parts.filter(p => p.nodes?.includes(node));
  if (!here.length) return h('span.dot', { 'aria-hidden': 'true' });
  const state = instanceState(here.find(p => p.failed || p.role === 'Promoted') ?? here[0], status);
  const promoted = state.text === 'Promoted';
  const text = `${state.text} on ${node}`;
  return h(`span.mark.${state.tone}.${promoted ? 'promoted' : ''}`, { role: 'img', title: text, 'aria-label': text },
    icon(promoted ? 'star' : MARKS[state.tone] ?? state.tone));
}

function where(parts) {
  const promoted = nodesOf(parts.filter(p => p.role === 'Promoted'));
  return some([...promoted.map(n => `${n} (promoted)`), ...nodesOf(parts).filter(n => !promoted.includes(n))]);
}

function row({ id, parts, kind = 'primitive', note, style = '' }, { status, details, columns }) {
  const state = stateOf(id, parts, status);
  const pins = details.pins.filter(p => p.resource === id);
  const address = details.addresses[id];
  return h(`tr.svc.${style}.is-${state.tone}`, { 'data-key': id },
    h('th', { scope: 'row' }, h('div.name', icon(kind), h('div',
      serviceLink(id), h('span.note', note), address && h('code', address),
      pins.map(p => h('span.tag.pinned', icon('pin'), `${p.ban ? 'Banned from' : 'Pinned to'} ${p.node}`))))),
    h('td.state', pill(state)),
    columns.map(node => h('td.at', mark(parts, node, status))),
    h('td.where', where(parts)));
}

function rows(r, context) {
  if ((r.kind ?? 'primitive') === 'primitive') return row({ id: r.id, parts: [r], note: agentName(r.agent ?? '') }, context);
  const inside = members(r);
  const note = r.kind === 'group' ? `Group of ${count(inside.length, 'resource')}` : kindOf(r);
  if (r.kind === 'clone' && inside.length === 1) {
    const { parts } = inside[0];
    return row({ id: r.id, parts, kind: r.kind, note: [agentName(parts[0].agent), tag(note)] }, context);
  }
  return [row({ id: r.id, parts: primitives(r), kind: r.kind, note, style: 'whole' }, context),
    inside.map(m => row({ ...m, note: agentName(m.parts[0].agent), style: 'member' }, context))];
}

/** serviceTable draws resources of a status. details has their addresses and pins. */
export function serviceTable(resources, status, details = { addresses: {}, pins: [] }) {
  const nodes = status.nodes.length <= COLUMNS ? status.nodes : [];
  const context = { status, details, columns: nodes.map(n => n.name) };
  return h(`table.services.${nodes.length ? 'matrix' : ''}`,
    h('thead', h('tr', h('th', 'Service'), h('th.state', 'State'),
      nodes.map(n => h(`th.at.${n.online && !n.unclean ? '' : 'gone'}`, { title: n.state }, nodeLink(n.name))), h('th.where', 'Runs on'))),
    resources.map(r => h('tbody', { 'data-key': r.id }, rows(r, context))));
}
