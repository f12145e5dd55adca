// The small parts that all views are made of.
import { h, svg } from './dom.js';
import { base } from './format.js';

const RING = 'M12 3a9 9 0 1 0 0 18 9 9 0 0 0 0-18z';

// Each tone has a shape of its own, so that states can be told apart without colour.
const ICONS = {
  ok: RING + 'M8 12.3l2.8 2.7L16 9.5',
  bad: 'M8.3 3h7.4L21 8.3v7.4L15.7 21H8.3L3 15.7V8.3zM9 9l6 6M15 9l-6 6',
  warn: 'M12 3.5 2.5 20h19zM12 10v4.5M12 17.3v.2',
  busy: RING + 'M12 7v5l3 2',
  off: RING + 'M9.5 9.5h5v5h-5z',
  info: RING + 'M12 11v5M12 8v.2',
  check: 'M5.5 12.5l4.5 4.5 8.5-9.5',
  cross: 'M7 7l10 10M17 7 7 17',
  star: 'M12 3.5l2.6 5.5 6 .8-4.4 4.2 1.1 6-5.3-2.9L6.7 20l1.1-6-4.4-4.2 6-.8z',
  node: 'M4 4h16v7H4zM4 13h16v7H4zM7.5 7.5h.2M7.5 16.5h.2',
  primitive: 'M12 3l8 4.5v9L12 21l-8-4.5v-9zM4 7.5l8 4.5 8-4.5M12 12v9',
  group: 'M12 3l9 5-9 5-9-5zM3 12l9 5 9-5M3 16l9 5 9-5',
  clone: 'M9 9h11v11H9zM5 15H4V4h11v1',
  power: 'M12 3v9M7 6a8 8 0 1 0 10 0',
  pin: 'M9 3h6l-1 7 4 4H6l4-4zM12 14v7',
  edit: 'M4 20l1-4.5L16.5 4 20 7.5 8.5 19zM14 6.5l3.5 3.5',
  arrow: 'M4 12h15M13 6l6 6-6 6',
  plus: 'M12 5v14M5 12h14',
  download: 'M12 4v11M7 10.5l5 5 5-5M5 20h14',
};

export const icon = name => svg('svg.icon', { viewBox: '0 0 24 24', 'aria-hidden': 'true' }, svg('path', { d: ICONS[name] ?? ICONS.clone }));

/** pill shows a state: {tone, text}. */
export const pill = state => h(`span.pill.${state.tone}`, icon(state.tone), state.text);

export const tag = (...parts) => h('span.tag', parts);

export const button = (label, onclick, kind = '') => h(`button.${kind}`, { type: 'button', onclick, 'data-key': label }, label);

export const serviceLink = id => h('a', { href: '/service/' + encodeURIComponent(base(id)) }, id);

export const nodeLink = name => h('a', { href: '/node/' + encodeURIComponent(name) }, name);

/** card is a titled section. tools stand beside the title. */
export const card = (title, tools, ...body) => h('section.card', { 'data-key': title }, h('header', h('h2', title), tools), body);

export const empty = text => h('p.empty', text);

/** loaded shows what load has brought, or why it has not. */
export function loaded(entry, show) {
  const problem = entry.error && h('p.problem', entry.error);
  return entry.data === undefined ? problem || empty('Loading …') : [problem, show(entry.data)];
}

/** heading begins a view. crumb is [href, text] of the view above it. */
export const heading = ({ crumb = undefined, title, state = undefined, text = undefined, tools = undefined }) =>
  h('div.heading',
    h('div', crumb && h('a.crumb', { href: crumb[0] }, '‹ ', crumb[1]), h('div.title', h('h1', title), state && pill(state)), text && h('p.soft', text)),
    tools && h('div.tools', tools));

/** pairs lists names with their values. */
export const pairs = list => h('dl.pairs', list.map(([name, value]) => h('div', h('dt', name), h('dd', value))));
