// A list of what happened, newest first.
import { h } from './dom.js';
import { plain, when } from './format.js';
import { every, live, load } from './store.js';
import { empty, icon } from './widgets.js';

const KINDS = {
  incident: { sign: 'warn', text: 'Incident' },
  failure: { sign: 'cross', text: 'Failure' },
  fencing: { sign: 'power', text: 'Fencing' },
  change: { sign: 'edit', text: 'Change' },
  done: { sign: 'arrow', text: 'Action' },
  operation: { sign: 'arrow', text: 'Action' },
  decision: { sign: 'info', text: 'Decided' },
};

/** moments loads the history of the cluster, or of one resource or node. */
export const moments = (of = '') => load('/api/history?of=' + encodeURIComponent(of), [live.view.index, every(30)], 2000);

function line(m, most) {
  const kind = KINDS[m.kind];
  const lines = (m.decision ? plain(m.text) : m.text).split('\n');
  const text = lines.length > most + 1 ? [...lines.slice(0, most), `and ${lines.length - most} more`] : lines;
  return h(`li.${m.kind}.${m.bad ? 'is-bad' : ''}`,
    h('time', when(m.time).slice(11)),
    h('span.kind', { title: kind.text }, icon(kind.sign), h('span', kind.text)),
    h('span.text', m.incident ? h('a', { href: '/incidents/' + m.incident }, text.join('\n')) : text.join('\n')),
    m.decision && h('a.more', { href: '/history/' + encodeURIComponent(m.decision) }, 'Show decision'));
}

/** timeline draws moments by day. A brief one is for the side of a view. */
export function timeline(list, brief = false) {
  if (!list.length) return empty('Nothing is on record.');
  const day = m => m && when(m.time).slice(0, 10);
  const today = when(Date.now() / 1000).slice(0, 10);
  return h(`ol.timeline.${brief ? 'brief' : ''}`, list.map((m, i) => [
    day(m) !== (day(list[i - 1]) ?? (brief && today)) && h('li.day', day(m) === today ? `Today, ${today}` : day(m)),
    line(m, brief ? 2 : 30),
  ]));
}
