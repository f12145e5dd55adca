// One service or node: why it is as it is, and what can be done with it.
'use strict';

// card tells of one service or node, and offers what can be done with it. It stays true while it is open.
function card(kind, name) {
  open = { kind, name };
  $('why').textContent = '';
  $('happened').replaceChildren();
  $('onnode').value = $('if').value = '';
  fill();
  if (!$('card').open) $('card').showModal();
}

// renew shows in an open card what has changed.
function renew() { if ($('card').open && open) fill(); }

const swap = (e, list) => { // what is the same keeps its elements, and the focus on them
  const same = list.map(x => x.outerHTML).join('\n');
  if (e.dataset.same !== same || !e.children.length) { e.dataset.same = same; e.replaceChildren(...list); }
};

function fill() {
  const s = past ? past.status : view.status, { kind, name } = open;
  $('cardname').textContent = name;
  // The buttons stay where another card has the same: they act on what is open when they are pressed.
  const acts = [], go = (label, act) => acts.push(button(label, () => confirm(label, { do: act, on: open.target })));
  const parts = kind === 'resource' ? flat(s.resources).filter(r => r.id === name || base(r.id) === name || r.inside.some(i => i.id === name)) : [];
  const fails = (s.failures || []).filter(f => kind === 'node' ? f.node === name : parts.some(r => base(r.id) === base(f.resource)));
  swap($('cardfail'), [...fails.map(f => make('p', `${f.operation} of ${f.resource} on ${f.node} failed${f.time ? ' at ' + when(f.time) : ''}: ${f.reason || (f.rc === 7 ? 'not running' : 'code ' + f.rc)}`, 'failure')),
    ...fails.filter(f => f.output && f.output !== f.reason).slice(-1).map(f => make('pre', f.output))]);
  const on = [...new Set(parts.flatMap(r => r.nodes || []))];
  open.target = name;
  if (kind === 'resource' && !parts.length) say($('cardstate'), 'It is not in the cluster any more.');
  else if (kind === 'resource') {
    const r = parts[0], whole = r.inside.find(i => i.id === name), top = r.inside[0];
    if (top && top.kind !== 'group') open.target = top.id; // an instance takes no orders of its own
    const lost = s.nodes.some(n => n.unclean && on.includes(n.name)), role = lost ? 'last seen' : r.id === name && r.role || 'Started';
    say($('cardstate'), [whole ? `${whole.kind} of ${[...new Set(parts.map(p => base(p.id)))].join(', ')}` : r.agent, on.length ? `${role} on ${on.join(', ')}` : 'not running',
      ...(r.pending ? [r.pending + ' …'] : [])].join(' · '));
    if (fails.length) go('Clean up', 'cleanup');
    if (parts.some(p => !p.nodes || !p.managed || p.pending || p.failed)) go('Start', 'start');
    go('Stop', 'stop');
    if (on.length && parts.every(p => p.managed)) go('Restart', 'restart');
    const targets = s.nodes.filter(n => n.online && !n.unclean && String(on) !== n.name), to = make('select');
    to.id = 'moveto';
    to.ariaLabel = 'Move to';
    to.append(new Option('Move to …', ''), ...targets.map(n => new Option(n.name)));
    to.onchange = () => { confirm('Move to ' + to.value, { do: 'move', on: open.target, node: to.value }); to.value = ''; };
    if (targets.length) acts.push(to);
    go('Undo moves', 'clear');
    if (parts.every(p => p.managed)) go('Maintenance', 'hold');
    else { go('End maintenance', 'release'); go('Manage again', 'manage'); }
    if (top && top.id !== name) acts.push(button(`Show ${top.kind} ${top.id}`, () => card('resource', top.id), 'link'));
  } else {
    const n = s.nodes.find(n => n.name === name) || { state: 'It is not in the cluster any more.' };
    say($('cardstate'), n.state + Object.entries(n.attributes || {}).filter(([k]) => !/^(fail-count|last-failure)-/.test(k)).map(([k, v]) => ` · ${k}=${v}`).join(''));
    n.standby ? go('Take services again', 'online') : go('Standby', 'standby');
    n.maintenance ? go('Manage again', 'ready') : go('Maintenance', 'maintenance');
    if (n.unclean) go('Off for certain', 'clearstate');
    go('Fence', 'fence');
  }
  swap($('cardacts'), past ? [] : acts);
  say($('cardlooks'), !past && view.looks || '');
  $('whys').hidden = kind !== 'resource' || !!past || !!view.statusOnly;
  const options = (e, list) => { const chosen = e.value; swap(e, [new Option(e.ariaLabel + ' …', ''), ...list.map(t => make('option', t))]); e.value = chosen; };
  options($('onnode'), s.nodes.map(n => n.name));
  options($('if'), s.nodes.map(n => n.name).sort((a, b) => on.includes(b) - on.includes(a)).flatMap(n => [`node ${n} lost`, `node ${n} standby`]));
  if (past) return;
  // Reasons and the past are asked for again when this changed, and not for each change elsewhere.
  const about = JSON.stringify([$('cardstate').textContent, fails.map(f => [f.node, f.operation, f.time]), s.nodes.map(n => n.state)]);
  if (open.about === about) return;
  open.about = about;
  if (!$('whys').hidden) why();
  const mine = open;
  moments('?of=' + encodeURIComponent(name.split(':')[0])).then(list => { if (open === mine && mine.about === about) $('happened').replaceChildren(...lines(list.slice(0, 12))); });
}

async function why() {
  const name = open.name, node = $('onnode').value, change = $('if').value, turn = why.turn = (why.turn || 0) + 1;
  if (!$('why').textContent) $('why').textContent = '…';
  const q = new URLSearchParams({ resource: name.split(':')[0], ...(node ? { node } : {}), ...(change ? { if: change } : {}) });
  let text;
  try { text = (await ask('/api/why?' + q)).text; } catch (e) { text = e.message; }
  if (why.turn === turn) swap($('why'), text.trim().split('\n').map(t => make('p', plain(t), /^\s/.test(t) ? 'reason' : '')));
}

// confirm shows what an action would do, then asks.
async function confirm(label, action, note = '') {
  const turn = confirm.turn = {}, current = () => confirm.turn === turn && $('ask').open; // an answer may come when another question is open
  $('askname').textContent = `${label}: ${action.on}`;
  $('askdoes').replaceChildren(make('li', 'Looking what would happen …'));
  $('askstops').textContent = $('askdenied').textContent = '';
  $('askanswer').textContent = note;
  $('askvouch').hidden = $('yes').disabled = true;
  $('yes').hidden = false;
  $('no').textContent = 'Leave it';
  if (!$('ask').open) $('ask').showModal();
  try {
    const p = await ask('/api/plan', action);
    if (!current()) return;
    $('askdoes').replaceChildren(...p.does.map(t => make('li', plain(t))), ...(p.outages || []).map(t => make('li', t)));
    $('yes').classList.toggle('bad', !!(p.interrupts || p.vouch || action.do === 'fence'));
    if (action.do === 'move') $('askdoes').append(make('li', 'It stays bound to that node, and goes back there whenever it can, until "Undo moves".'));
    $('askstops').textContent = [...p.interrupts ? ['This interrupts ' + p.interrupts.join(', ')] : [], ...(p.warnings || []).map(t => 'Warning: ' + t)].join('\n');
    if (p.denied) {
      $('askdenied').textContent = p.denied;
      $('yes').hidden = true;
      $('no').textContent = 'Close';
      return;
    }
    $('askvouch').hidden = !p.vouch;
    $('vouched').checked = false;
    $('vouchtext').textContent = p.vouch || '';
    $('vouched').onchange = () => { $('yes').disabled = !$('vouched').checked; };
    $('yes').disabled = !!p.vouch;
    $('yes').onclick = async () => {
      $('yes').disabled = true;
      let answer = 'The cluster has the order.';
      try {
        const again = await ask('/api/plan', action);
        if (!current()) return;
        if (JSON.stringify(again) !== JSON.stringify(p)) return confirm(label, action, 'The cluster has changed meanwhile, so nothing was done. This is the plan now.');
        await ask('/api/do', action);
      } catch (e) { answer = e.message; }
      if (!current()) return;
      $('askanswer').textContent = answer;
      $('yes').hidden = $('askvouch').hidden = true;
      $('no').textContent = 'Close';
    };
  } catch (e) { if (current()) { $('askdoes').replaceChildren(); $('askdenied').textContent = e.message; } }
}
