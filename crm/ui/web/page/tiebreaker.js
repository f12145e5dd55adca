// The tie-breaker of two nodes, and who reaches it.
import { h } from './dom.js';
import { card, pill } from './widgets.js';

const STATES = {
  ok: { tone: 'ok', text: 'Reached' },
  degraded: { tone: 'warn', text: 'Degraded' },
  unreachable: { tone: 'warn', text: 'Not reached' },
  offline: { tone: 'off', text: 'Offline' },
};
const UNKNOWN = { tone: 'off', text: 'Not reported' };

export function tieBreakerCard(status) {
  const t = status.tie_breaker;
  return !!t && card('Tie-breaker', null, h('ul.rows', { id: 'tie-breaker' },
    h('li', { 'data-key': ':' }, h('div', h('b', `${t.kind} ${t.where}`), !t.used && h('p.soft', 'Used only while the cluster has exactly two voters'))),
    t.nodes.map(n => h('li', { 'data-key': n.node }, h('div', h('b', n.node), !!n.problem && h('p.soft', n.problem)), pill(STATES[n.reach] ?? UNKNOWN)))));
}
