// Shows the view that the URL names, and keeps it up to date with the stream from the server.
import { $, h, patch } from './dom.js';
import { VERDICTS } from './notices.js';
import status from './status.js';
import { forget, live } from './store.js';
import { empty, pill } from './widgets.js';

// A view is a function (root, argument) that returns the function which draws it. web.go has the same paths.
const ROUTES = [
  { path: /^\/(?:status|index\.html)?$/, tab: '/status', title: 'Status' },
  { path: /^\/service\/(.+)$/, tab: '/status', title: 'Service', file: './service.js' },
  { path: /^\/node\/(.+)$/, tab: '/status', title: 'Node', file: './node.js' },
  { path: /^\/incidents$/, tab: '/incidents', title: 'Incidents', file: './incidents.js' },
  { path: /^\/incidents\/(.+)$/, tab: '/incidents', title: 'Incident', file: './incident.js' },
  { path: /^\/history$/, tab: '/history', title: 'History', file: './history.js' },
  { path: /^\/history\/(.+)$/, tab: '/history', title: 'Decision', file: './decision.js' },
  { path: /^\/configuration$/, tab: '/configuration', title: 'Configuration', file: './configuration.js' },
  { path: /^\/configuration\/add$/, tab: '/configuration', title: 'Add a service', file: './add.js' },
];

let shown = { path: '', title: '', draw: () => {} };

async function open() {
  const path = location.pathname;
  const route = ROUTES.find(r => r.path.test(path)) ?? ROUTES[0];
  const argument = decodeURIComponent(route.path.exec(path)?.[1] ?? '');
  const mine = shown = { path, title: `${route.title} ${argument}`.trim(), draw: () => {} };
  for (const tab of document.querySelectorAll('nav a')) tab.ariaCurrent = tab.getAttribute('href') === route.tab ? 'page' : null;
  const root = h('div.view');
  try {
    const view = route.file ? (await import(route.file)).default : status;
    if (shown !== mine) return;
    forget();
    mine.draw = view(root, argument);
  } catch (error) {
    root.append(empty(`This view cannot be loaded: ${error.message}. Reload the page.`));
  }
  $('main').replaceChildren(root);
  redraw();
}

function redraw() {
  if (!live.view) return;
  const { status, node, version, zone = 0 } = live.view;
  const urgent = status.notices?.some(n => n.level === 'act');
  document.title = `${urgent ? '(!) ' : ''}${shown.title} · ${status.cluster ?? 'Quorate'}`;
  patch($('name'), status.cluster);
  patch($('verdict'), pill($('old').hidden ? VERDICTS[status.health] : { tone: 'warn', text: 'Not connected' }));
  patch($('foot'), `Shown by ${node}${version === 'unknown' ? '' : ` (Quorate ${version})`}. `,
    `Times are by its clock (UTC${zone < 0 ? '−' : '+'}${Math.abs(zone) / 3600}).`);
  shown.draw();
}

function go(href) {
  history.pushState(null, '', href);
  scrollTo(0, 0);
  $('main').focus({ preventScroll: true });
  return open();
}

document.addEventListener('click', event => {
  const link = /** @type {Element} */ (event.target).closest('a[href^="/"]:not([download])');
  if (!link || event.ctrlKey || event.metaKey || event.shiftKey || event.altKey) return;
  event.preventDefault();
  $('ask').close();
  go(link.getAttribute('href'));
});
addEventListener('popstate', () => location.pathname !== shown.path && open());

// "/" leads to the search. Some browsers have a search of their own on that key.
const isFind = event => event.key === '/' && !document.activeElement.matches('input, textarea, select') && !$('ask').open;
document.addEventListener('keydown', event => isFind(event) && event.preventDefault());
document.addEventListener('keyup', async event => {
  if (!isFind(event)) return;
  if (!$('find')) await go('/status');
  $('find')?.focus();
});

/** outdated says why what is on the page may have changed since. Without a reason it is up to date. */
function outdated(why) {
  document.body.classList.toggle('old', !!why);
  $('old').hidden = !why;
  patch($('old'), why);
  redraw();
}

const events = new EventSource('/api/events');
events.onmessage = message => {
  const view = JSON.parse(message.data);
  if (!view.error) live.view = view;
  outdated(view.error && `What you see may be old: ${view.error}`);
};
events.onerror = () => outdated(events.readyState === EventSource.CLOSED
  ? 'What you see may be old: "crm web" was started again. Open the link that it printed.'
  : 'What you see may be old: "crm web" does not answer. Trying again …');

live.redraw = redraw;
addEventListener('resize', redraw);
setInterval(() => document.hidden || redraw(), 5000); // for what changes without an entry of the log
open();
