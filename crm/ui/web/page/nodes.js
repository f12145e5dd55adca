// The nodes, each with its addresses, its links and what could fence it.
import { h } from './dom.js';
import { capital, count, latency } from './format.js';
import { linkStates } from './links.js';
import { live } from './store.js';
import { icon, nodeLink, pairs, pill, serviceLink, tag } from './widgets.js';

/** With more nodes than this each gets one line. */
const CARDS = 8;

export function nodeState(n) {
  if (n.unclean) return { tone: 'bad', text: n.online ? 'To be fenced' : 'Lost, not fenced' };
  if (!n.online && n.launcher && !n.host) return { tone: 'off', text: 'Not running' }; // its launcher shows whether it should
  if (!n.online) return { tone: 'bad', text: 'Offline' };
  if (n.maintenance) return { tone: 'warn', text: 'Maintenance' };
  if (n.standby) return { tone: 'off', text: 'Standby' };
  return n.state.toLowerCase() === 'online' ? { tone: 'ok', text: 'Online' } : { tone: 'busy', text: capital(n.state) };
}

const marked = (tone, text) => h(`span.marked.${tone}`, icon(tone), h('span', text));

/** unfenced lists the nodes whose fencing has failed or cannot begin. */
export const unfenced = () => live.view.status.notices?.filter(n => n.offer === 'clearstate').map(n => n.node) ?? [];

function fencing(n) {
  if (!live.view.status.fencing_enabled) return marked('warn', 'Off');
  if (unfenced().includes(n.name)) return marked('bad', 'Does not succeed');
  const readiness = live.view.fencing?.find(r => r.node === n.name);
  if (!readiness) return live.view.statusOnly ? 'Not shown to your role' : 'Not known';
  return readiness.ready ? marked('ok', `Ready: ${readiness.by.join(', ')}`) : marked('bad', 'Cannot be fenced');
}

/** address shows one link of a node with the slowest round trip to it. */
function address(n, link) {
  const online = new Set(live.view.status.nodes.filter(x => x.online).map(x => x.name));
  const ways = linkStates().filter(l => l.to === n.name && l.link === link.name && online.has(l.from));
  const slowest = Math.max(0, ...ways.filter(l => l.up).map(l => l.latency ?? 0));
  const broken = ways.find(l => !l.up) ?? ways.find(l => l.state !== 'up');
  return [h('code', link.address), broken ? marked(broken.up ? 'warn' : 'bad', broken.up ? 'degraded' : 'down') : slowest > 0 && h('span.soft', latency(slowest))];
}

const KINDS = { remote: 'Remote node', guest: 'Guest', container: 'Container' };

/** nodeKind names what a node is that is no member. */
export const nodeKind = n => KINDS[n.kind];

function remoteFacts(n) {
  if (!n.kind) return [];
  const connection = ['Connection', n.relay ? h('span', 'From ', nodeLink(n.relay)) : 'None'];
  return n.launcher ? [['Runs in', h('span', serviceLink(n.launcher), n.host && [' on ', nodeLink(n.host)])], connection] : [connection];
}

export const nodeFacts = n => [
  ...remoteFacts(n),
  ...(n.addresses ?? []).map(link => [`Link ${link.name}`, address(n, link)]),
  ['Fencing', fencing(n)],
  [n.unclean ? 'Last ran' : 'Runs', count(n.running?.length ?? 0, 'resource')],
];

const membersFirst = nodes => [...nodes.filter(n => !n.kind), ...nodes.filter(n => n.kind)];

export function nodeCards(status) {
  const many = status.nodes.length > CARDS;
  const troubled = n => Number(nodeState(n).tone !== 'ok');
  const nodes = membersFirst(status.nodes);
  if (many) nodes.sort((a, b) => troubled(b) - troubled(a));
  return h(`section.nodes.${many ? 'many' : ''}`, { 'data-key': 'nodes', 'aria-label': 'Nodes' }, nodes.map(n => {
    const state = nodeState(n);
    const role = n.name === status.leader ? tag('Leader') : n.kind && tag(nodeKind(n));
    if (many) {
      return h(`div.node.is-${state.tone}`, { 'data-key': n.name, title: `${state.text}, ${count(n.running?.length ?? 0, 'resource')}` },
        h(`span.marked.${state.tone}`, icon(state.tone)), nodeLink(n.name), state.tone === 'ok' ? role : h('span.soft', state.text));
    }
    return h(`article.card.node.is-${state.tone}`, { 'data-key': n.name },
      h('header', h('h2', icon('node'), nodeLink(n.name), role), pill(state)), pairs(nodeFacts(n)));
  }));
}
