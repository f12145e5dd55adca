// The view of one incident: its story, and a time chart of the outages and steps.
import { h, patch } from './dom.js';
import { when } from './format.js';
import { incidentState } from './incidents.js';
import { every, live, load } from './store.js';
import { button, card, heading, icon, loaded } from './widgets.js';

/** So many rows of each part of the chart are drawn at first. */
const FIRST = 60;

const LEGEND = { outage: 'Service down', detection: 'Detection', fencing: 'Fencing', operation: 'Operation', failed: 'Failed' };

function chart(report, options) {
  const share = ms => `${100 * ms / report.length_ms}%`;
  const track = (...parts) => h('td.track', { 'aria-hidden': 'true' },
    h('div', { style: { backgroundSize: `${share(report.ticks[1].at_ms)} 100%` } }, parts));
  const row = bar => h('tr',
    h('th', { scope: 'row' }, bar.resource ? h('a', { href: '/service/' + encodeURIComponent(bar.resource) }, bar.label) : h('b', bar.label),
      ' ', h('span.soft', bar.detail)),
    h('td.after', `+${(bar.from_ms / 1000).toFixed(2)} s`), h('td.took', bar.took),
    track(h(`i.bar.${bar.kind}.${bar.open ? 'open' : ''}`, { style: { left: share(bar.from_ms), width: share(bar.length_ms) } })));
  const part = (title, bars) => bars.length > 0 && h('tbody', { 'data-key': title },
    h('tr.part', h('th', { colspan: 4, scope: 'rowgroup' }, title)), bars.slice(0, options.most).map(row));
  const showAll = () => {
    options.most = Infinity;
    live.redraw();
  };
  return [
    h('table.chart', { id: 'chart' },
      h('thead', h('tr', h('th', 'What'), h('th.after', 'Began'), h('th.took', 'Duration'),
        h('td.track', { 'aria-hidden': 'true' }, h('div', report.ticks.map(t => h('span', { style: { left: share(t.at_ms) } }, t.label)))))),
      part('Outages', report.outages), part('Steps', report.steps)),
    h('footer', h('p.soft', report.note), Math.max(report.outages.length, report.steps.length) > options.most && button('Show all rows', showAll)),
  ];
}

export default function view(root, id) {
  const crumb = ['/incidents', 'Incidents'];
  const options = { most: FIRST };
  return () => {
    const entry = load('/api/incident?id=' + encodeURIComponent(id), [live.view.index, every(5)], 1000);
    patch(root, !entry.data && heading({ crumb, title: `Incident ${id}` }), loaded(entry, report => {
      const kinds = new Set([...report.outages, ...report.steps].map(bar => bar.kind));
      const legend = h('ul.legend', [...kinds].map(kind => h('li', h(`i.bar.${kind}`), LEGEND[kind])));
      return [
        heading({ crumb, title: report.title, state: incidentState(report), text: `Incident ${report.id} · ${when(report.began)} · ${report.impact}`,
          tools: h('a.button', { href: '/api/incident/export?id=' + report.id, download: true }, icon('download'), 'Export as HTML') }),
        h('section.tiles', { 'aria-label': 'Figures' }, report.figures.map(f => h('div.tile', h('h2', f.label), h('strong', f.value)))),
        h('div.report',
          card('What happened', null, h('ol.story', { id: 'story' }, report.story.map(text => h('li', text)))),
          card('Time chart', legend, chart(report, options))),
      ];
    }));
  };
}
