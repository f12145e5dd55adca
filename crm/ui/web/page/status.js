// The view Status: the verdict, protection, nodes, services, and recent events.
import { h, patch } from './dom.js';
import { count, some } from './format.js';
import { linkMap } from './links.js';
import { nodeCards } from './nodes.js';
import { verdict } from './notices.js';
import { protection } from './protection.js';
import { agentName, isDevice, nodesOf, primitives, stateOf } from './resources.js';
import { details, live } from './store.js';
import { serviceTable } from './table.js';
import { ticketCard } from './tickets.js';
import { tieBreakerCard } from './tiebreaker.js';
import { moments, timeline } from './timeline.js';
import { button, card, empty, icon, loaded, pill, serviceLink } from './widgets.js';

/** So many services are drawn at first, and so many more on request. Those that need attention come first then. */
const FIRST = 40;
const MORE = 200;
const DEVICES = 8;
const EVENTS = 5;

const needsAttention = (r, status) => !['ok', 'off'].includes(stateOf(r.id, primitives(r), status).tone);

function troubledFirst(list, status) {
  const troubled = new Set(list.filter(r => needsAttention(r, status)));
  return [...troubled, ...list.filter(r => !troubled.has(r))];
}

function services(all, status, filter) {
  const known = details();
  const word = filter.word.trim().toLowerCase();
  const names = r => [r.id, ...primitives(r).flatMap(p => [p.id, p.agent, known.addresses[p.id] ?? '', ...p.nodes ?? []])];
  const found = all.filter(r => (!word || names(r).some(name => name.toLowerCase().includes(word))) && (!filter.attention || needsAttention(r, status)));
  const shown = found.length > FIRST ? troubledFirst(found, status).slice(0, filter.most) : found;
  const change = values => {
    Object.assign(filter, values);
    live.redraw();
  };
  const tools = h('div.tools',
    h('label.check', h('input', { type: 'checkbox', onchange: e => change({ attention: e.target.checked }) }), 'Needs attention'),
    h('input', { id: 'find', type: 'search', placeholder: 'Search (press /)', 'aria-label': 'Search services', 'aria-keyshortcuts': '/',
      autocomplete: 'off', oninput: e => change({ word: e.target.value }) }));
  if (!all.length) return card('Services', null, h('p.empty', 'There is no service yet. ', h('a', { href: '/configuration/add' }, 'Add a service')));
  return card('Services', tools,
    shown.length ? serviceTable(shown, status, known) : empty('No service matches.'),
    h('footer', { hidden: shown.length === all.length }, h('span.soft', { id: 'count', role: 'status' }, `${shown.length} of ${count(all.length, 'service')} shown`),
      shown.length < found.length && button('Show more', () => change({ most: filter.most + MORE }))));
}

function devices(list, status, filter) {
  if (!list.length) return h('p.empty', 'There is no fence device. ', h('a', { href: '/configuration/add' }, 'Add one'));
  const shown = list.length > DEVICES ? troubledFirst(list, status).slice(0, filter.devices) : list;
  const showAll = () => {
    filter.devices = Infinity;
    live.redraw();
  };
  return [h('ul.rows', { id: 'devices' }, shown.map(r => {
    const parts = primitives(r);
    const nodes = nodesOf(parts);
    return h('li', { 'data-key': r.id }, icon('power'),
      h('div', serviceLink(r.id), h('p.soft', agentName(parts[0].agent), nodes.length > 0 && ` on ${some(nodes)}`)), pill(stateOf(r.id, parts, status)));
  })), shown.length < list.length && h('footer', button(`Show all ${list.length}`, showAll))];
}

export default function view(root) {
  const filter = { word: '', attention: false, most: FIRST, devices: DEVICES };
  return () => {
    const { status } = live.view;
    patch(root, verdict(status, moments().data?.find(m => m.incident)), protection(),
      h('div.columns',
        h('div.stack', nodeCards(status), services(status.resources.filter(r => !isDevice(r)), status, filter)),
        h('div.stack.side',
          ticketCard(status),
          tieBreakerCard(status),
          card('Fence devices', null, devices(status.resources.filter(isDevice), status, filter)),
          card('Links', null, linkMap()),
          card('Recent events', h('a', { href: '/history' }, 'History'), loaded(moments(), list => timeline(list.slice(0, EVENTS), true))))));
  };
}
