// The view Incidents: the list of them.
import { h, patch } from './dom.js';
import { ago, capital, when } from './format.js';
import { every, live, load } from './store.js';
import { card, heading, icon, loaded, pill } from './widgets.js';

const TONES = { 'recovered': 'ok', 'recovering': 'busy', 'not recovered': 'bad', 'incomplete': 'off' };

export const incidentState = incident => ({ tone: TONES[incident.state], text: capital(incident.state) });

const row = incident => h('li', { 'data-key': incident.id }, h('a', { href: '/incidents/' + incident.id },
  h('div.when', h('b', ago(incident.began)), h('p.soft', when(incident.began))),
  h('div.what', h('b', incident.title), h('p.soft', incident.impact)), pill(incidentState(incident)), icon('arrow')));

const none = () => h('div.blank', icon('ok'), h('b', 'No incident is on record'),
  h('p.soft', 'When a node is lost or a service fails, the recovery appears here step by step.'));

export default function view(root) {
  return () => patch(root,
    heading({ title: 'Incidents', text: 'Each lost node and each failed service, with what the cluster did and how long users were affected.' }),
    card('Newest first', null, loaded(load('/api/incidents', [live.view.index, every(5)]),
      list => list.length ? h('ul.incidents', { id: 'incidents' }, list.map(row)) : none())));
}
