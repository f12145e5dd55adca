// The view History: all that happened, with a filter.
import { h, patch } from './dom.js';
import { live } from './store.js';
import { moments, timeline } from './timeline.js';
import { card, empty, heading, loaded } from './widgets.js';

const FILTERS = { All: null, Failures: ['incident', 'failure', 'fencing'], Actions: ['done', 'decision'], Changes: ['change'] };

export default function view(root) {
  const filter = { name: 'All', word: '' };
  const change = values => {
    Object.assign(filter, values);
    live.redraw();
  };
  const matches = m => (FILTERS[filter.name]?.includes(m.kind) ?? true) && m.text.toLowerCase().includes(filter.word);
  return () => patch(root,
    heading({ title: 'History', text: 'Incidents, failures, fencings, changes of the configuration, and the actions that were carried out.' }),
    card('Events', h('div.tools',
      h('div.segments', Object.keys(FILTERS).map(name => h('button', { 'aria-pressed': String(name === filter.name), onclick: () => change({ name }) }, name))),
      h('input', { id: 'find', type: 'search', placeholder: 'Search (press /)', 'aria-label': 'Search events',
        oninput: e => change({ word: e.target.value.trim().toLowerCase() }) })),
    h('div', { id: 'line' }, loaded(moments(), list => list.some(matches) ? timeline(list.filter(matches)) : empty('No event matches.')))));
}
