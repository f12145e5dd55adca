// The tickets of this site, with their expiry.
import { h } from './dom.js';
import { when } from './format.js';
import { card, pill } from './widgets.js';

function stateOf(ticket) {
  if (!ticket.granted) return { tone: 'off', text: 'Not granted' };
  return ticket.standby ? { tone: 'off', text: 'Standby' } : { tone: 'ok', text: 'Granted' };
}

function term(ticket) {
  if (!ticket.granted) return 'Another site may have it';
  return ticket.expires ? `Expires ${when(ticket.expires)}` : 'Until it is revoked';
}

export const ticketCard = status => !!status.tickets && card('Tickets', null, h('ul.rows', { id: 'tickets' },
  status.tickets.map(t => h('li', { 'data-key': t.name }, h('div', h('b', t.name), h('p.soft', term(t))), pill(stateOf(t))))));
