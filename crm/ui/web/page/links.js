// The links between the nodes: a small map for a few nodes, and in words what is broken.
import { h, svg } from './dom.js';
import { latency } from './format.js';
import { every, live, load } from './store.js';

/** Up to so many nodes are drawn. Up to LABELLED of them, each line has its latency. */
const DRAWN = 9;
const LABELLED = 3;

/** linkStates are the links with their latencies. They come a moment after the first paint. */
export const linkStates = () => load('/api/links', [every(live.view.status.nodes.length > DRAWN ? 30 : 5), JSON.stringify(live.view.matrix)], 300).data ?? [];

const networks = new WeakMap();

/** network returns the pairs of nodes that need a link, each with a tone, and what is broken in words. */
export function network() {
  const view = live.view;
  if (networks.has(view)) return networks.get(view);
  const heard = new Map((view.matrix ?? []).map(row => [row.node, new Set(row.hears)]));
  const peers = new Map([...heard].map(([node, list]) => [node, new Set([...list].map(x => x.split('/')[0]))]));
  const links = new Map(view.status.nodes.filter(n => n.addresses).map(n => [n.name, n.addresses.map(l => l.name)]));
  const names = [...new Set([...links.keys(), ...heard.keys()])];
  const hears = (a, b) => !!peers.get(a)?.has(b);
  const gone = new Set(names.filter(n => n !== view.node && !names.some(m => m !== n && hears(m, n))));
  const voters = new Set(view.voters);
  const problems = [...gone].map(n => `No node hears ${n}.`);
  const pairs = [];
  names.forEach((a, i) => names.slice(i + 1).forEach(b => {
    if (!voters.has(a) && !voters.has(b)) return; // two nodes without a vote need no link
    const absent = gone.has(a) || gone.has(b);
    const ways = absent ? 0 : Number(hears(a, b)) + Number(hears(b, a));
    const works = l => !links.get(b)?.includes(l) || heard.get(a).has(`${b}/${l}`) && heard.get(b).has(`${a}/${l}`);
    const dead = ways === 2 ? (links.get(a) ?? []).filter(l => !works(l)) : [];
    if (dead.length) problems.push(`Link ${dead.join(', ')} between ${a} and ${b} is down.`);
    if (ways < 2 && !absent) problems.push(`${a} and ${b} ${ways ? 'hear each other one way only' : 'do not hear each other'}.`);
    pairs.push({ a, b, tone: ways === 0 ? 'bad' : ways === 1 || dead.length ? 'warn' : 'ok' });
  }));
  const reached = [...voters].filter(n => n === view.node || hears(view.node, n)).length;
  networks.set(view, { names, pairs, gone, problems, reached });
  return networks.get(view);
}

function map({ names, pairs, gone }, text) {
  const turn = names.length === 2 ? 0 : Math.PI / 2;
  const at = new Map(names.map((name, i) => {
    const angle = 2 * Math.PI * i / names.length - turn;
    return [name, { x: 95 * Math.cos(angle), y: Math.round(66 * Math.sin(angle)) }];
  }));
  const ys = [...at.values()].map(p => p.y);
  const top = Math.min(...ys) - 34;
  const label = ({ a, b, tone }) => {
    const times = linkStates().filter(l => l.up && l.latency && [a, b].includes(l.from) && [a, b].includes(l.to)).map(l => l.latency);
    const place = { x: (at.get(a).x + at.get(b).x) / 2, y: (at.get(a).y + at.get(b).y) / 2 + 4 };
    return tone !== 'bad' && times.length > 0 && svg('text.time', place, latency(Math.max(...times)));
  };
  return svg('svg.map', { viewBox: `-160 ${top} 320 ${Math.max(...ys) + 36 - top}`, role: 'img', 'aria-label': text },
    pairs.map(({ a, b, tone }) => svg(`line.${tone}`, { x1: at.get(a).x, y1: at.get(a).y, x2: at.get(b).x, y2: at.get(b).y })),
    [...at].map(([name, { x, y }]) => [svg(`circle.${gone.has(name) ? 'bad' : 'ok'}`, { cx: x, cy: y, r: 8 }),
      svg('text', { x, y: y + (y < 0 ? -16 : 26) }, name)]),
    names.length <= LABELLED && pairs.map(label));
}

export function linkMap() {
  const net = network();
  const text = net.problems.slice(0, 20).join(' ') || (net.names.length > 1 ? `All ${net.names.length} nodes hear each other.` : 'There is only one node.');
  return h('div.body', { id: 'links' }, net.names.length > 1 && net.names.length <= DRAWN && map(net, text), h('p.soft', text));
}
