// The verdict with its notices: what is wrong, what the cluster does about it, and what is left to do.
import { h } from './dom.js';
import { base, when } from './format.js';
import { orderButton } from './orders.js';
import { icon } from './widgets.js';

export const VERDICTS = {
  critical: { tone: 'bad', text: 'Critical', means: 'A service is down or the cluster is stuck. It needs a person.' },
  recovering: { tone: 'busy', text: 'Recovering', means: 'The cluster is working on it.' },
  warning: { tone: 'warn', text: 'Warning', means: 'Something needs a look: the cluster may not survive the next failure.' },
  info: { tone: 'info', text: 'Info', means: '' },
  healthy: { tone: 'ok', text: 'Healthy', means: 'Everything runs that should, and the cluster would survive the loss of any node.' },
};

/** So many notices are unfolded at first, so that the services stay in sight. */
const UNFOLDED = 2;

function advice(who, text) {
  if (!text) return null;
  const [, prose, command] = text.match(/^(.*: )(crm [^:]*[^.])$/s) ?? [];
  return h('div', h('dt', who), h('dd', command ? [prose, h('code', command)] : text));
}

function notice(n, i) {
  const level = VERDICTS[n.severity];
  const actions = [
    n.offer === 'clearstate' && orderButton({ label: `Confirm that ${n.node} is off`, do: 'clearstate', on: n.node, target: 'node' }, 'danger'),
    n.resource && h('a.button', { href: '/service/' + encodeURIComponent(base(n.resource)) }, `Open ${base(n.resource)}`),
    n.node && h('a.button', { href: '/node/' + encodeURIComponent(n.node) }, `Open ${n.node}`),
  ].filter(Boolean);
  const head = [h(`strong.level.${level.tone}`, icon(level.tone), level.text), h('span', n.what)];
  if (!n.does && !n.do && !actions.length) return h('div.notice', { 'data-key': n.what }, h('div.summary', head));
  // The page keeps what a reader has folded. A notice that moves up gets another key, so that it is unfolded then.
  const open = i < UNFOLDED;
  return h('details.notice', { open, 'data-key': `${open} ${n.what}` }, h('summary', head),
    h('div.advice', h('dl', advice('The cluster', n.does), advice('You', n.do)), actions.length > 0 && h('div.tools', actions)));
}

/** latest leads to an incident of the last day. */
const latest = m => m && Date.now() - Date.parse(m.time) < 86400e3 && h('a.latest', { href: '/incidents/' + m.incident },
  icon('busy'), h('span', `Incident at ${when(m.time).slice(11)}: ${m.text}`), h('b', 'Show what happened'));

/** verdict draws the verdict of a status. incident is the newest among the moments of the history. */
export function verdict(status, incident) {
  const { tone, text, means } = VERDICTS[status.health];
  const online = status.nodes.filter(n => n.online && !n.unclean).length;
  const counts = `${online} of ${status.nodes.length} nodes online, ${status.services_running} of ${status.services} resources running`;
  return h(`section.card.verdict.${tone}`, { 'data-key': 'verdict' },
    h('div.banner', h('span.emblem', icon(tone)), h('div', h('h1', text), h('p', means)), h('p', { id: 'sum', role: 'status' }, counts)),
    h('div', { id: 'troubles', 'aria-live': 'polite' }, status.notices?.map(notice)), latest(incident));
}
