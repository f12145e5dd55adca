// Protection at a glance: quorum, fencing, links, and the last backup and drill.
import { h } from './dom.js';
import { ago, count, latency, some, when } from './format.js';
import { linkStates, network } from './links.js';
import { unfenced } from './nodes.js';
import { every, live, load } from './store.js';
import { icon } from './widgets.js';

/** A backup is old after two days, as for the sample alert rules. */
const BACKUP_AGE = 2 * 86400e3;

function quorum() {
  const voters = live.view.voters?.length ?? 0;
  const { reached } = network();
  const votes = `${reached} of ${count(voters, 'vote')}`;
  if (!live.view.status.quorate) return ['bad', 'No quorum', `${votes}; nothing new is started`];
  if (voters === 2) return [reached === 2 ? 'ok' : 'warn', votes, 'One continues after fencing the other'];
  const spare = reached - Math.floor(voters / 2) - 1;
  return spare > 0 ? ['ok', votes, `Survives the loss of ${count(spare, 'voter')}`] : ['warn', votes, 'No vote to spare'];
}

function fencing() {
  const { status, fencing = [], statusOnly } = live.view;
  if (!status.fencing_enabled) return ['warn', 'Off', 'Data may be used twice'];
  if (statusOnly) return ['off', 'Enabled', 'Your role shows no more'];
  const nodes = fencing.filter(r => status.nodes.some(n => n.name === r.node && (n.online || n.unclean)));
  const exposed = nodes.filter(r => !r.ready || unfenced().includes(r.node)).map(r => r.node);
  const ready = `${nodes.length - exposed.length} of ${nodes.length} ready`;
  return exposed.length ? ['bad', ready, `Cannot fence ${some(exposed)}`] : ['ok', ready, 'Each online node can be fenced'];
}

function links() {
  const { pairs } = network();
  if (!pairs.length) return ['off', 'None', 'There is only one node'];
  const up = pairs.filter(p => p.tone === 'ok').length;
  const states = linkStates().filter(l => l.up);
  const slowest = states.reduce((most, l) => Math.max(most, l.latency ?? 0), 0);
  const degraded = states.some(l => l.state !== 'up');
  const note = degraded ? 'A link is slow, loses packets or passes no TCP' : slowest ? `Latency up to ${latency(slowest)}` : 'Latency not known';
  return [up === pairs.length && !degraded ? 'ok' : 'warn', `${up} of ${pairs.length} up`, note];
}

function upkeep() {
  const { data, error } = live.view.statusOnly ? { data: null, error: 'Not shown to your role' } : load('/api/upkeep', every(30));
  if (!data) return Array(2).fill(['off', error ? 'Not known' : '…', error]);
  const fresh = Date.now() - Date.parse(data.backup) < BACKUP_AGE;
  return [
    data.backup ? [fresh ? 'ok' : 'warn', ago(data.backup), `Verified, on ${data.backupNode}`] : ['info', 'None', h('code', 'crm backup create')],
    data.drill ? ['ok', ago(data.drill), when(data.drill)] : ['info', 'None', h('code', 'crm drill --live')],
  ];
}

export function protection() {
  const [backup, drill] = upkeep();
  const tiles = { 'Quorum': quorum(), 'Fencing': fencing(), 'Links': links(), 'Last backup': backup, 'Last live drill': drill };
  return h('section.tiles', { id: 'protection', 'data-key': 'protection', 'aria-label': 'Protection' },
    Object.entries(tiles).map(([label, [tone, value, note]]) =>
      h(`div.tile.${tone}`, h('h2', label, icon(tone)), h('strong', value), h('p', note))));
}
