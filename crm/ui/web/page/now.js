// The cluster as it is, and what all parts of the page share. Names and outputs come from elsewhere: they are set as text, never as markup.
'use strict';
const $ = id => document.getElementById(id);
const make = (tag, text, cls) => { const e = document.createElement(tag); if (text !== undefined) e.textContent = text; if (cls) e.className = cls; return e; };
const shape = (tag, attributes) => { const e = document.createElementNS('http://www.w3.org/2000/svg', tag); for (const k in attributes) e.setAttribute(k, attributes[k]); return e; };
const button = (label, press, cls) => { const b = make('button', label, cls); b.onclick = press; return b; };
const ROWS = 80; // services up to which each has a row of its own
const MOST = 150; // services shown for a node before "show all"

let view = null, past = null, open = null, before = new Map(), all = new Set(), drawn = new Map(); // columns on the page, by name

async function ask(path, body) {
  const r = await fetch(path, body === undefined ? {} : { method: 'POST', headers: { 'Content-Type': 'application/json', 'X-Quorate': '1' }, body: JSON.stringify(body) });
  const type = r.headers.get('Content-Type') || '';
  const data = type.includes('json') ? await r.json() : { error: await r.text() };
  if (!r.ok) throw new Error(data.error || r.statusText);
  return data;
}

// flat lists the primitives of a status with what they are in.
function flat(list, inside = []) {
  return list.flatMap(r => r.resources && r.resources.length ? flat(r.resources, inside.concat(r)) : r.agent ? [{ ...r, inside }] : []);
}

const counts = s => `${s.nodes.filter(n => n.online && !n.unclean).length} of ${s.nodes.length} nodes online, ${s.services_running} of ${s.services} services running.`;
// when is a time by the clock of the node, as in the notices and in what crm prints: a number of seconds, or a text with its zone.
const when = t => (typeof t === 'number' ? new Date((t + (view && view.zone || 0)) * 1000).toISOString() : t).slice(0, 19).replace('T', ' ');
const say = (e, text) => { if (e.textContent !== text) e.textContent = text; }; // a screen reader reads what was set again

// plain puts lines of a transition summary, such as "Move web ( a -> b )", into words.
const plain = text => text.replace(/^ *\*? */gm, '').replace(/ +/g, ' ').replace(/ due to node availability/g, '')
  .replace(/\( (?:\w+ -> )?(?:Promoted|Unpromoted|Stopped) (\S+) \)/g, 'on $1').replace(/\( (\S+) -> (\S+) \)/g, 'from $1 to $2').replace(/\( (\S+) \)/g, 'on $1').trim();
const base = id => id.split(':')[0]; // of an instance of a clone

const failuresOf = (s, id) => (s.failures || []).filter(f => base(f.resource) === base(id));

function look(r, s, node) {
  if (node && node.unclean) return ['wait', 'not known'];
  if (r.failed || r.blocked) return ['bad', r.blocked ? 'blocked' : 'failed'];
  if (r.pending) return ['wait', r.pending + ' …'];
  if ((s.pending || []).some(p => p.Resource === r.id)) return ['wait', 'changing …'];
  if (!r.nodes) return failuresOf(s, r.id).length ? ['bad', 'failed'] : (s.down || []).some(d => d === r.id || d === base(r.id)) ? ['bad', 'down'] : ['off', 'stopped'];
  if (!r.managed) return ['off', 'unmanaged'];
  if (r.degraded) return ['wait', 'degraded'];
  return [r.role === 'Promoted' ? 'ok promoted' : 'ok', !r.role || r.role === 'Started' ? '' : r.role.toLowerCase()];
}

function draw() {
  const s = past ? past.status : view && view.status;
  if (!s) return;
  const services = flat(s.resources), word = $('find').value.trim().toLowerCase(), onlybad = $('onlybad').checked;
  const name = view && view.status.cluster || s.cluster || 'Quorate';
  document.title = (view && (view.status.notices || []).some(n => n.level === 'act') ? '(!) ' : '') + name;
  $('name').textContent = name;
  $('map').hidden = !!past;
  if (past && view) { // the past does not hide what happens now
    const p = view.status;
    say($('sum'), `Now: ${counts(p)}${p.quorate ? '' : ' NO QUORUM.'}`);
    notices(p);
  }
  if (!past) say($('sum'), `${counts(s)} ` +
    (s.quorate ? `${s.leader} is the leader.` : 'NO QUORUM: nothing new is started.') + (s.fencing_enabled ? '' : ' Fencing is OFF.'));
  const grid = $('grid'), now = new Map(), at = new Map(s.nodes.map(n => [n.name, []])), nowhere = [];
  for (const r of services) for (const list of r.nodes ? r.nodes.map(n => at.get(n) || nowhere) : [nowhere]) list.push(r);
  const columns = s.nodes.map(n => ({ name: n.name, node: n, list: at.get(n.name) })).concat({ name: 'Not running', list: nowhere });
  const dense = services.length > ROWS, sick = c => !c.node || !c.node.online || c.node.unclean || c.list.some(r => r.failed || r.blocked);
  grid.classList.toggle('dense', dense);
  if (s.nodes.length > 8) columns.sort((a, b) => !!sick(b) - !!sick(a)); // not all are in sight
  let shown = 0;
  const boxes = [], kept = new Map();
  for (const c of columns) {
    const match = !word || c.name.toLowerCase().includes(word), looks = new Map();
    const list = c.list.filter(r => {
      looks.set(r, look(r, s, c.node));
      return (match || [r.id, r.agent, ...r.inside.map(i => i.id)].some(t => t.toLowerCase().includes(word))) && (!onlybad || ['bad', 'wait'].includes(looks.get(r)[0]));
    });
    const troubled = c.node && (!c.node.online || c.node.unclean || c.node.standby || c.node.maintenance);
    if (!list.length && (!c.node || word && !match || onlybad && !troubled)) continue;
    shown += list.length;
    for (const r of list) now.set(r.id + '@' + c.name, looks.get(r)[0]);
    // What has not changed keeps its elements: most of a large cluster, each time.
    const most = all.has(c.name) ? list.length : MOST, state = !c.node ? String(list.length) : stateOf(c.node) + (c.name === s.leader ? ', leader' : '');
    const same = JSON.stringify([state, troubled, most, list.map(r => [r.id, looks.get(r), r.agent, r.inside.map(i => i.id)])]);
    const was = drawn.get((c.node ? 'node ' : '') + c.name), box = was && was.same === same ? was.box : column(c, list, most, state, troubled, looks);
    kept.set((c.node ? 'node ' : '') + c.name, { same, box });
    boxes.push(box);
  }
  const focus = grid.contains(document.activeElement) ? document.activeElement.dataset.key : null;
  if (boxes.length !== grid.children.length || boxes.some((b, i) => b !== grid.children[i])) {
    for (const e of [...grid.children]) if (!boxes.includes(e)) e.remove();
    boxes.forEach((b, i) => { if (grid.children[i] !== b) grid.insertBefore(b, grid.children[i] || null); });
  }
  drawn = kept;
  if (focus && document.activeElement.dataset.key !== focus) { const b = [...grid.querySelectorAll('button')].find(b => b.dataset.key === focus); if (b) b.focus({ preventScroll: true }); }
  if (!past) before = now;
  $('count').textContent = word || onlybad ? `${shown} shown` : '';
  if (!past) { notices(s); links(); renew(); }
}

const stateOf = n => n.unclean ? n.online ? 'to be fenced' : 'lost, not fenced' : n.state.toLowerCase();

// column is a node with its services.
function column(c, list, most, state, troubled, looks) {
  const box = make('section', undefined, 'node ' + (!c.node ? 'none' : !c.node.online || c.node.unclean ? 'down' : troubled ? 'idle' : 'ok')), head = make('h2');
  if (c.node) {
    const b = make('button', c.name);
    b.onclick = () => card('node', c.name);
    b.dataset.key = c.name;
    head.append(b, make('small', state));
  } else head.append(make('span', c.name), make('small', state));
  const chips = make('div', undefined, 'list');
  for (const r of list.slice(0, most)) {
    const [cls, note] = looks.get(r), key = r.id + '@' + c.name;
    const b = make('button', r.id, 'svc ' + cls + (before.size && before.get(key) !== cls && !past ? ' new' : ''));
    const group = r.inside.find(i => i.kind === 'group');
    if (note || group) b.append(' ', make('span', note || 'in ' + group.id));
    b.title = [...r.inside.map(i => i.id), r.agent].join(' › ');
    b.onclick = () => card('resource', r.id);
    b.dataset.key = key;
    chips.append(b);
  }
  if (list.length > most) {
    const b = make('button', `show all ${list.length}`, 'link');
    b.onclick = () => { all.add(c.name); draw(); };
    chips.append(b);
  }
  if (!c.list.length) chips.append(make('p', 'Nothing runs here.'));
  box.append(head, chips);
  return box;
}

// Severities and verdicts, with signs and words, so that they can be told apart without a colour, and their classes.
const LEVELS = { critical: ['▲', 'Critical', 'act'], recovering: ['◷', 'Recovering', 'wait'], warning: ['◆', 'Warning', 'warn'],
  info: ['●', 'Info', 'look'], healthy: ['✓', 'Healthy', 'ok'] };
const unfolded = new Map();

// notices tells what is wrong, what the cluster does about it, and what is left to do. "crm top" has the same.
function notices(s) {
  const list = s.notices || [], box = $('troubles'), same = JSON.stringify(list);
  box.hidden = !list.length;
  if (box.dataset.same === same) return;
  box.dataset.same = same;
  const verdict = $('verdict');
  [verdict.dataset.sign, verdict.textContent, verdict.className] = LEVELS[s.health];
  verdict.hidden = false;
  // Few are unfolded, so that the nodes stay in sight; what a person has folded or unfolded stays so.
  box.replaceChildren(...list.map((n, i) => {
    const e = make('details', undefined, 'notice ' + LEVELS[n.severity][2]), head = make('summary'), level = make('strong', LEVELS[n.severity][1], 'level');
    level.dataset.sign = LEVELS[n.severity][0];
    head.append(level, ' ', make('span', n.what));
    head.onclick = () => { unfolded.set(n.what, !e.open); };
    e.open = unfolded.get(n.what) ?? i < (n.level === 'look' ? 2 : 3);
    e.append(head);
    for (const [who, text] of [['The cluster', n.does], ['You', n.do]]) {
      if (!text) continue;
      const p = make('p'), words = make('span'), [, prose, command] = text.match(/^(.*: )(crm [^:]*[^.])$/s) || [];
      words.append(...command ? [prose, make('code', command)] : [text]);
      p.append(make('b', who), ' ', words);
      e.append(p);
    }
    const acts = make('span', undefined, 'acts');
    if (n.offer === 'clearstate') acts.append(button(`${n.node} is off for certain …`, () => confirm('Off for certain', { do: 'clearstate', on: n.node })));
    if (n.resource) acts.append(button(`Show ${n.resource}`, () => card('resource', n.resource)));
    if (acts.children.length) e.appendChild(make('p')).append(acts);
    return e;
  }));
}

// links draws who hears whom: a small map for some nodes, a list of broken pairs for many.
function links() {
  if (!$('map').open || !view || !view.status) return;
  const rows = view.matrix || [], hears = new Map(rows.map(r => [r.node, new Set((r.hears || []).map(h => h.split('/')[0]))]));
  const names = [...new Set(view.status.nodes.map(n => n.name).concat(rows.map(r => r.node)))], voters = new Set(view.voters || []);
  const hear = (a, b) => hears.has(a) && hears.get(a).has(b), gone = new Set(names.filter(n => !names.some(m => m !== n && hear(m, n))));
  gone.delete(view.node); // it answers
  const on = new Map(view.status.nodes.map(n => [n.name, (n.addresses || []).map(l => l.name)])), heard = new Map(rows.map(r => [r.node, r.hears || []]));
  const deadLinks = (a, b) => (on.get(a) || []).filter(l => (on.get(b) || []).includes(l) && !(heard.get(a).includes(`${b}/${l}`) && heard.get(b).includes(`${a}/${l}`)));
  const box = $('links'), said = [...gone].map(n => `${n} is heard by nobody`), pairs = [];
  names.forEach((a, i) => names.forEach((b, j) => {
    if (i >= j || !voters.has(a) && !voters.has(b)) return; // two nodes without a vote need no link
    const ways = gone.has(a) || gone.has(b) ? 0 : hear(a, b) + hear(b, a), dead = ways === 2 ? deadLinks(a, b) : [];
    pairs.push([i, j, dead.length ? 1 : ways]);
    if (dead.length) said.push(`link ${dead.join(', ')} between ${a} and ${b} is dead`);
    if (ways < 2 && !gone.has(a) && !gone.has(b)) said.push(`${a} and ${b} ${ways ? 'hear each other one way only' : 'do not hear each other'}`);
  }));
  const text = said.slice(0, 40).join('; ') || `All ${names.length} nodes hear each other.`;
  const votes = make('p', `${view.status.quorate ? 'Quorum' : 'NO quorum'}: ${view.node} is in touch with ${[...voters].filter(n => n === view.node || hear(view.node, n)).length} of ${voters.size} voters.`);
  if (names.length > 9) { box.replaceChildren(make('p', text), votes); return; }
  const at = names.map((_, i) => { const w = 2 * Math.PI * i / names.length - Math.PI / 2; return [75 * Math.cos(w), 65 * Math.sin(w)]; });
  const svg = shape('svg', { viewBox: `-105 -100 210 ${130 + Math.max(...at.map(p => p[1]))}`, role: 'img', 'aria-label': text });
  for (const [i, j, ways] of pairs) svg.append(shape('line', { x1: at[i][0], y1: at[i][1], x2: at[j][0], y2: at[j][1], stroke: `var(--${['bad', 'wait', 'ok'][ways]})`,
    'stroke-width': 1.5, ...(ways < 2 ? { 'stroke-dasharray': ways ? '8 3' : '2 4' } : {}) }));
  names.forEach((n, i) => {
    const label = shape('text', { x: at[i][0], y: at[i][1] + (at[i][1] < 0 ? -13 : 22), 'text-anchor': 'middle' });
    label.textContent = n;
    svg.append(shape('circle', { cx: at[i][0], cy: at[i][1], r: 7, 'stroke-width': 2, stroke: `var(--${gone.has(n) ? 'bad' : 'ok'})`, fill: `var(--${gone.has(n) ? 'card' : 'ok'})` }), label);
  });
  box.replaceChildren(svg, make('p', text), votes);
}
