// Ties the parts of the page to keys, buttons and the stream of views.
'use strict';

function show(name) {
  if (name === 'now' && past) present();
  for (const b of document.querySelectorAll('nav button')) b.setAttribute('aria-pressed', b.dataset.view === name);
  for (const id of ['now', 'then', 'edit']) $(id).hidden = id !== name;
  timeline();
  if (name === 'edit') $('editlooks').textContent = view && view.looks || '';
  if (name === 'edit' && $('definition').value === loaded.text) load();
}

document.querySelectorAll('nav button').forEach(b => { b.onclick = () => show(b.dataset.view); });
$('find').oninput = $('onlybad').onchange = draw;
$('map').ontoggle = links;
$('onnode').onchange = $('if').onchange = why;
$('close').onclick = () => $('card').close();
$('no').onclick = () => $('ask').close();

const isFind = e => e.key === '/' && !/INPUT|TEXTAREA|SELECT/.test(document.activeElement.tagName) && !document.querySelector('dialog[open]');
document.onkeydown = e => { if (isFind(e)) e.preventDefault(); }; // some browsers have a search of their own on this key
document.onkeyup = e => { if (isFind(e)) { show('now'); $('find').focus(); } };

// old says that what is on the page may have changed since.
const old = why => { document.body.classList.toggle('old', !!why); $('old').hidden = !why; if (why) say($('old'), why); };
const events = new EventSource('/api/events');
events.onmessage = m => {
  const v = JSON.parse(m.data);
  old(v.error && 'What you see may be old: ' + v.error);
  if (v.error) return;
  view = v;
  draw();
  timeline();
};
events.onerror = () => old(events.readyState === EventSource.CLOSED ? '"crm web" was started again: open the link that it printed.' : 'No answer from "crm web": what you see may be old. Trying again …');
