// The picture of what a service depends on, and what depends on it. What is needed first stands on the left, or in a
// narrow window and for a long chain at the top.
import { h, svg } from './dom.js';
import { some } from './format.js';
import { find, nodesOf, stateOf } from './resources.js';
import { empty } from './widgets.js';

// The size of a box in pixels.
const WIDTH = 144;
const HEIGHT = 50;

// The two layouts. level and beside are the distances between boxes; at turns (along the levels, across them) into {x, y}.
const SIDEWAYS = { length: WIDTH, breadth: HEIGHT, level: 232, beside: 70, at: (along, across) => ({ x: along, y: across }) };
const DOWNWARDS = { length: HEIGHT, breadth: WIDTH, level: 96, beside: 164, at: (along, across) => ({ x: across, y: along }) };

const cut = (text, most) => text.length > most ? text.slice(0, most - 1) + '…' : text;

function box(vertex, { x, y }, status) {
  const parts = find(status, vertex.id)?.parts ?? [];
  const state = stateOf(vertex.id, parts, status);
  const nodes = some(nodesOf(parts));
  const places = nodesOf(parts).length;
  const note = state.tone !== 'ok' ? state.text : places > 1 ? `on ${places} nodes` : `on ${nodes}`;
  return svg(`a.${state.tone}.${vertex.own ? 'own' : ''}`, { href: '/service/' + encodeURIComponent(vertex.id), transform: `translate(${x} ${y})` },
    svg('title', `${vertex.id}: ${state.text} ${nodes}`),
    svg('rect', { width: WIDTH, height: HEIGHT, rx: 9 }), svg('circle', { cx: 15, cy: 18, r: 4 }),
    svg('text.id', { x: 26, y: 22 }, cut(vertex.id, 14)), svg('text.note', { x: 11, y: 39 }, cut(note, 20)));
}

/** arrow leads from what is needed to what depends on it. One that passes other levels bends around them. */
function arrow(edge, from, to, layout) {
  const [start, end] = [from.along + layout.length, to.along - 2];
  const [a, b] = [from.across + layout.breadth / 2, to.across + layout.breadth / 2];
  const bend = to.along - from.along === layout.level ? 0 : layout.breadth;
  const pull = (layout.level - layout.length) / 2;
  const [first, ...rest] = [[start, a], [start + pull, a + bend], [end - pull, b + bend], [end, b]]
    .map(([along, across]) => layout.at(along, across)).map(({ x, y }) => `${x} ${y}`);
  const { x, y } = layout.at((start + end) / 2 - 3, (a + b) / 2 + bend * 0.75);
  const label = (why, i) => layout === SIDEWAYS ? svg('text.why', { x, y: y - 6 + i * 20 }, why)
    : svg('text.why.beside', { x: x + 7, y: y + 10 - edge.why.length * 6 + i * 13 }, why);
  return [svg(`path.${edge.why.includes('starts after') ? '' : 'dashed'}`, { d: `M${first}C${rest.join(' ')}`, 'marker-end': 'url(#head)' }),
    edge.why.map((why, i) => label(why.replace(' from', ''), i))];
}

export function dependencyGraph({ vertices, edges, more }, status) {
  if (!edges.length) return empty('It depends on no other resource, and none depends on it.');
  const levels = [];
  for (const v of vertices) (levels[v.level] ??= []).push(v);
  const layout = innerWidth < 760 || levels.length > 4 ? DOWNWARDS : SIDEWAYS;
  const most = Math.max(...levels.filter(Boolean).map(level => level.length));
  const places = new Map(vertices.map(v => {
    const level = levels[v.level];
    return [v.id, { along: v.level * layout.level, across: (level.indexOf(v) + (most - level.length) / 2) * layout.beside }];
  }));
  const bent = edges.some(e => places.get(e.from).along - places.get(e.to).along !== layout.level);
  const { x: width, y: height } = layout.at((levels.length - 1) * layout.level + layout.length + 4,
    (most - 1) * layout.beside + layout.breadth * (bent ? 1.8 : 1) + 4);
  const sentences = edges.map(e => `${e.from} ${e.why.join(' and ')} ${e.to}.`);
  const head = svg('marker', { id: 'head', viewBox: '0 0 8 8', refX: 7, refY: 4, markerWidth: 6, markerHeight: 6, orient: 'auto' },
    svg('polygon', { points: '0 0 8 4 0 8' }));
  const picture = svg('svg', { viewBox: `-2 -2 ${width} ${height}`, role: 'group', 'aria-label': sentences.join(' '),
    style: { maxWidth: `${width / 14}rem`, minWidth: `${width / 19}rem` } },
  head, edges.map(e => arrow(e, places.get(e.to), places.get(e.from), layout)),
  vertices.map(v => box(v, layout.at(places.get(v.id).along, places.get(v.id).across), status)));
  return h('div.body', h('div.graph', { tabindex: 0 }, picture),
    h('p.soft', 'Each resource depends on those that point to it.', more && ' Only the nearest are drawn.'));
}
