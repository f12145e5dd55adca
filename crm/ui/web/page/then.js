// The time line, and the cluster as a decision saw it.
'use strict';

const moments = of => ask('/api/history' + of).catch(e => [{ time: Date.now() / 1000, kind: 'error', text: e.message, bad: true }]);

// line is one moment of the past. A decision can show the cluster as it was.
function line(m) {
  const li = make('li', undefined, m.bad ? 'isbad' : m.kind);
  li.append(make('time', when(m.time).slice(11)), make('span', m.kind, 'kind'), make('span', m.decision ? plain(m.text) : m.text, 'text'));
  if (m.decision) {
    li.dataset.decision = m.decision;
    li.append(button('As it was', () => { $('card').close(); then(m.decision); }, 'link'));
  }
  return li;
}

const day = m => m && when(m.time).slice(0, 10);
const lines = list => list.flatMap((m, i) => day(m) === day(list[i - 1]) ? line(m) : [make('li', day(m), 'day'), line(m)]);

// timeline renews the list while it is in sight, at most every two seconds: it costs the daemon the whole state.
async function timeline() {
  timeline.due = true;
  if (timeline.busy) return;
  timeline.busy = true;
  while (timeline.due && !$('then').hidden) {
    timeline.due = false;
    swap($('line'), lines(await moments('')));
    await new Promise(done => setTimeout(done, 2000));
  }
  timeline.busy = false;
}

async function then(id) {
  let p;
  try { p = await ask('/api/then?id=' + encodeURIComponent(id)); } catch (e) { alert(e.message); return; }
  show('now'); // ends a look at another moment
  past = p;
  const box = make('div', undefined, 'panel'), head = make('div', undefined, 'head');
  box.id = 'past';
  const back = make('button', 'Back to the present');
  back.onclick = present;
  const graph = draft(p.steps || []);
  head.append(make('h2', `The cluster at ${when(p.decision.time)}`), back);
  box.append(head, make('p', `What decision ${p.decision.id} ordered; each step waits for those that lead to it.`, 'soft'), make('p', plain(p.does.join('\n')), 'text'), ...(graph ? [graph] : []));
  const old = $('past');
  if (old) old.remove();
  $('now').prepend(box);
  draw();
  back.focus();
  box.scrollIntoView();
}

// draft draws the actions of a decision from left to right, each behind what it waits for.
function draft(steps) {
  if (steps.length < 2) return null;
  const rank = [], of = (i, seen = 0) => rank[i] ??= seen > steps.length ? 0 : Math.max(0, ...(steps[i].after || []).map(j => of(j, seen + 1) + 1));
  steps.forEach((_, i) => of(i));
  const rows = [], at = steps.map((_, i) => { const x = rank[i], y = rows[x] = (rows[x] ?? -1) + 1; return [x * 230, y * 34]; });
  const svg = shape('svg', { viewBox: `-1 -1 ${230 * rows.length} ${34 * Math.max(...rows) + 36}`, role: 'img', 'aria-label': steps.map(s => s.text).join(', then ') });
  svg.style.width = `${230 * rows.length}px`;
  // No line is drawn for what follows from other lines.
  const earlier = steps.map(s => { const all = new Set(s.after); for (const j of all) for (const k of steps[j].after || []) all.add(k); return all; });
  steps.forEach((s, i) => (s.after || []).filter(j => !s.after.some(k => earlier[k].has(j))).forEach(j => svg.append(shape('path',
    { d: `M${at[j][0] + 200} ${at[j][1] + 13} C${at[j][0] + 220} ${at[j][1] + 13} ${at[i][0] - 20} ${at[i][1] + 13} ${at[i][0]} ${at[i][1] + 13}` }))));
  steps.forEach((s, i) => {
    const text = shape('text', { x: at[i][0] + 8, y: at[i][1] + 17 }), title = shape('title');
    text.textContent = s.text.length > 30 ? s.text.slice(0, 29) + '…' : s.text;
    title.textContent = s.text;
    text.append(title);
    svg.append(shape('rect', { x: at[i][0], y: at[i][1], width: 200, height: 26, rx: 5 }), text);
  });
  const box = make('div', undefined, 'graph');
  box.tabIndex = 0; // to scroll it by keys
  box.append(svg);
  return box;
}

function present() {
  past = null;
  const box = $('past');
  if (box) box.remove();
  draw();
}
