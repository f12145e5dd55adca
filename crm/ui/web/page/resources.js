// Works out the state of resources from a status.
import { base, capital } from './format.js';

const DOING = { start: 'Starting', stop: 'Stopping', promote: 'Promoting', demote: 'Demoting', migrate_to: 'Migrating', migrate_from: 'Migrating' };

/** primitives lists the primitives that a resource is or has. */
export const primitives = r => r.resources ? r.resources.flatMap(primitives) : r.agent ? [r] : [];

export const isDevice = r => primitives(r).some(p => p.agent.startsWith('stonith:'));

const indexes = new WeakMap();

function indexOf(status) {
  if (!indexes.has(status)) {
    indexes.set(status, {
      down: new Set(status.down),
      lost: new Set(status.nodes.filter(n => n.unclean).map(n => n.name)),
      failed: new Set(status.failures?.map(f => base(f.resource))),
      doing: new Map(status.pending?.filter(p => DOING[p.Task]).map(p => [p.Resource, DOING[p.Task]])),
    });
  }
  return indexes.get(status);
}

/** instanceState is {tone, text} of one primitive. What should run and does not is down; else it is stopped on purpose. */
export function instanceState(r, status) {
  const { down, lost, failed, doing } = indexOf(status);
  if (r.nodes?.some(n => lost.has(n))) return { tone: 'bad', text: 'Node lost' };
  if (r.blocked) return { tone: 'bad', text: 'Blocked' };
  if (r.failed) return { tone: 'bad', text: 'Failed' };
  const task = DOING[r.pending] ?? doing.get(r.id);
  if (task) return { tone: 'busy', text: task };
  // With on-fail=ignore a resource that is down still has its node.
  if ((!r.nodes || failed.has(base(r.id))) && (down.has(r.id) || down.has(base(r.id)))) return { tone: 'bad', text: failed.has(base(r.id)) ? 'Down, failed' : 'Down' };
  if (!r.managed) return { tone: 'warn', text: r.nodes ? 'Unmanaged' : 'Stopped, unmanaged' };
  if (!r.nodes) return { tone: 'off', text: 'Stopped' };
  if (r.degraded) return { tone: 'warn', text: 'Degraded' };
  return { tone: 'ok', text: r.role === 'Promoted' || r.role === 'Unpromoted' ? r.role : 'Running' };
}

/** stateOf is {tone, text} of a resource with the primitives in it. */
export function stateOf(id, parts, status) {
  const states = parts.map(p => instanceState(p, status));
  const { down } = indexOf(status);
  const worst = states.find(s => s.tone === 'busy') ?? states.find(s => s.tone === 'bad');
  const running = states.filter(s => s.tone === 'ok').length;
  if (!worst && down.has(`${id} (promoted)`)) return { tone: 'bad', text: 'Not promoted' };
  if (!worst && [...down].some(name => name.startsWith(id + ' ('))) return { tone: 'bad', text: 'Down' }; // a part of a bundle
  if (states.length === 1) return states[0];
  const other = worst ?? states.find(s => s.tone === 'warn');
  if (other || !running) return other ?? { tone: 'off', text: 'Stopped' };
  return running === states.length ? { tone: 'ok', text: 'Running' } : { tone: 'warn', text: `${running} of ${states.length} running` };
}

export function kindOf(r) {
  const promotable = r.kind === 'clone' && primitives(r).some(p => p.role === 'Promoted' || p.role === 'Unpromoted');
  return promotable ? 'Promotable clone' : capital(r.kind ?? 'primitive');
}

/** members lists what is in a resource, all instances of a primitive together: [{id, parts}]. */
export function members(r) {
  const byID = new Map();
  for (const p of primitives(r)) byID.set(base(p.id), [...byID.get(base(p.id)) ?? [], p]);
  return [...byID].map(([id, parts]) => ({ id, parts }));
}

/** find returns the resource of an id with its primitives and the outermost resource around it, or undefined. */
export function find(status, id) {
  const within = r => base(r.id) === id ? [r] : (r.resources ?? []).flatMap(within);
  for (const top of status.resources) {
    const found = within(top);
    if (found.length) return { resource: found[0], parts: found.flatMap(primitives), top };
  }
}

export const nodesOf = parts => [...new Set(parts.flatMap(p => p.nodes ?? []))];

export const agentName = agent => agent.replace(/^(ocf:[^:]+|stonith):/, '');
