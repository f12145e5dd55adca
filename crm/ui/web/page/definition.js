// The editor of the definition.
'use strict';

let loaded = { text: '' }, planned = null;

async function load() {
  $('applyedit').disabled = true;
  const shown = $('definition').value;
  try {
    const fresh = await ask('/api/definition');
    if ($('definition').value === shown) $('definition').value = (loaded = fresh).text; // unless somebody has typed meanwhile
  } catch (e) { $('editplan').textContent = e.message; }
}

$('reload').onclick = () => { $('editplan').textContent = ''; load(); };
$('definition').oninput = () => { $('applyedit').disabled = true; };
$('planedit').onclick = async () => {
  $('editplan').textContent = '…';
  $('applyedit').disabled = true;
  try {
    const edit = { text: $('definition').value, base: loaded.base }, p = await ask('/api/definition/plan', edit);
    $('editplan').textContent = p.text.trim();
    planned = { ...edit, plan: p.plan };
    $('applyedit').disabled = !!view.looks || p.refused || edit.text !== $('definition').value;
  } catch (e) { $('editplan').textContent = e.message; }
};
$('applyedit').onclick = async () => {
  $('applyedit').disabled = true;
  try {
    $('editplan').textContent = (await ask('/api/definition/apply', planned)).text.trim();
    load();
  } catch (e) { $('editplan').textContent = e.message; }
};
