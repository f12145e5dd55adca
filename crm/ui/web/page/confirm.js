// The dialog that shows what an order would do, and then asks.
import { $, h, patch } from './dom.js';
import { plain, some } from './format.js';
import { ask } from './store.js';
import { button, icon } from './widgets.js';

const LIFETIMES = [[0, 'Until it is removed'], [3600, 'For 1 hour'], [8 * 3600, 'For 8 hours'], [86400, 'For 1 day']];

const NOTES = {
  move: 'The service is pinned to that node, and returns there whenever it can, until the pin is removed.',
  ban: 'The service does not run on that node, even if no other is left, until the ban is removed.',
};

/** The question that is open. An answer of the server may come when another one is. */
let question = null;

const actionOf = ({ order, node, lifetime }) => ({ do: order.do, on: order.on, target: order.target, promoted: order.promoted, node, lifetime });

const isOpen = q => q === question && $('ask').open;

/**
 * confirm asks whether to give an order: {label, verb, do, on, target, promoted, node, nodes}. verb says all of it, for the
 * title and the button. With nodes the person chooses one, whose name ends the verb.
 */
export function confirm(order) {
  $('ask').replaceChildren();
  question = { order, node: order.node ?? order.nodes?.[0], lifetime: 0, typed: '', confirmed: false };
  preview(question);
  if (!$('ask').open) $('ask').showModal();
}

async function preview(q, note = '') {
  const turn = {};
  Object.assign(q, { turn, plan: null, error: '', note });
  draw(q);
  const answer = await ask('/api/plan', actionOf(q)).then(plan => ({ plan }), error => ({ error: error.message }));
  if (!isOpen(q) || q.turn !== turn) return;
  Object.assign(q, answer);
  draw(q);
}

async function carryOut(q) {
  q.busy = true;
  draw(q);
  try {
    const again = await ask('/api/plan', actionOf(q));
    if (!isOpen(q)) return;
    if (JSON.stringify(again) !== JSON.stringify(q.plan)) {
      Object.assign(q, { busy: false, confirmed: false });
      await preview(q, 'The cluster has changed meanwhile, so nothing was done. This is the plan now.');
      return;
    }
    await ask('/api/do', actionOf(q));
    if (isOpen(q)) $('ask').close();
  } catch (error) {
    Object.assign(q, { busy: false, error: error.message });
    if (isOpen(q)) draw(q);
  }
}

function choices(q) {
  const choose = (label, options, set) => h('label.field', h('span', label),
    h('select', { disabled: !!q.busy, onchange: e => { set(e.target.value); preview(q); } }, options.map(([value, text]) => h('option', { value }, text))));
  return h('div.choices', { 'data-key': 'choices' },
    choose('Node', q.order.nodes.map(n => [n, n]), node => { q.node = node; }),
    choose('Duration', LIFETIMES, seconds => { q.lifetime = Number(seconds); }));
}

function effects({ plan, order }) {
  return h('div.effects', { 'data-key': 'effects' },
    plan.interrupts && h('p.callout.bad', { id: 'askstops' }, icon('warn'), h('span', `This interrupts ${plan.interrupts.length > 20 ? some(plan.interrupts) : plan.interrupts.join(', ')}.`)),
    plan.warnings?.map(text => h('p.callout.warn', icon('warn'), h('span', `Warning: ${text}`))),
    plan.does.length > 0 && [h('h3', 'What will happen'), h('ul', { id: 'askdoes' }, plan.does.map(text => h('li', plain(text))))],
    plan.outages && [h('h3', 'Expected downtime'), h('ul', plan.outages.map(text => h('li', text)))],
    NOTES[order.do] && h('p.soft', NOTES[order.do]));
}

function draw(q) {
  const { order, plan } = q;
  const fence = order.do === 'fence';
  const verb = `${order.verb ?? order.label} ${order.nodes ? q.node : ''}`.trim();
  const refusal = q.error || plan?.denied;
  const ready = plan && !q.busy && (!plan.vouch || q.confirmed) && (!fence || q.typed === order.on);
  const change = values => draw(Object.assign(q, values));
  $('ask').className = fence || order.do === 'clearstate' ? 'dangerous' : '';
  patch($('ask'),
    h('header', h('h2', { id: 'askname' }, fence && icon('power'), `${verb}?`),
      fence && h('p', `This cuts the power of ${order.on} or resets it, at once. Nothing on it is stopped in order, and data that is not on disk is lost.`)),
    h('div.body', { 'aria-live': 'polite' },
      order.nodes && choices(q),
      q.note && h('p.callout.warn', { 'data-key': 'note' }, icon('warn'), h('span', q.note)),
      plan ? effects(q) : !refusal && h('p.soft', { 'data-key': 'wait' }, 'Working out what would happen …'),
      refusal && h('p.problem', { id: 'askdenied', 'data-key': 'refusal' }, refusal),
      !refusal && plan?.vouch && h('label.check', { 'data-key': 'confirm' },
        h('input', { id: 'confirmed', type: 'checkbox', onchange: e => change({ confirmed: e.target.checked }) }), plan.vouch),
      !refusal && fence && h('label.field', { 'data-key': 'name' }, h('span', `Type ${order.on} to confirm`),
        h('input', { id: 'typed', autocomplete: 'off', autocapitalize: 'off', oninput: e => change({ typed: e.target.value.trim() }) }))),
    h('footer', button(refusal || q.busy ? 'Close' : 'Cancel', () => $('ask').close()),
      !refusal && h(`button.${fence || plan?.interrupts || plan?.vouch ? 'danger.solid' : 'primary'}`,
        { id: 'yes', disabled: !ready, onclick: () => carryOut(q) }, q.busy ? 'Working …' : verb)));
  $('ask').querySelector('footer button').autofocus = true;
}
