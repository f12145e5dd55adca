// What the page knows of the cluster, and how it asks for more.

/** live.view is the newest view from the server, and live.redraw shows it. */
export const live = { view: null, redraw: () => {} };

/** ask sends a request, with a body as POST. It throws the server's message. */
export async function ask(path, body) {
  const headers = { 'Content-Type': 'application/json', 'X-Quorate': '1' };
  const reply = await fetch(path, body === undefined ? {} : { method: 'POST', headers, body: JSON.stringify(body) });
  const data = reply.headers.get('Content-Type')?.includes('json') ? await reply.json() : { error: await reply.text() };
  if (!reply.ok) throw new Error(data.error || reply.statusText);
  return data;
}

const loads = new Map();

/**
 * load returns {data, error} of a path as far as they are known, and redraws when they come. It asks again when the
 * version is another one, at most once in a pause: most answers cost the daemon its whole state.
 */
export function load(path, version, pause = 1500) {
  if (!loads.has(path)) loads.set(path, {});
  const entry = loads.get(path);
  if (entry.busy || entry.version === String(version)) return entry;
  entry.busy = true;
  entry.version = String(version);
  requestAnimationFrame(() => setTimeout(async () => { // after the paint
    try {
      entry.data = await ask(path);
      entry.error = '';
    } catch (error) {
      entry.error = error.message;
      entry.version = undefined;
    }
    live.redraw();
    setTimeout(() => {
      entry.busy = false;
      live.redraw();
    }, entry.error ? 5000 : pause);
  }));
  return entry;
}

/** forget drops what was loaded for the view that is left. */
export const forget = () => loads.clear();

/** every is a version that changes every so many seconds. */
export const every = seconds => Math.floor(Date.now() / 1000 / seconds);

/** details are the addresses of services, and the moves and bans in force. */
export function details() {
  const known = !live.view.statusOnly && load('/api/details', [live.view.revision, every(60)], 300).data;
  return known || { addresses: {}, pins: [] };
}
