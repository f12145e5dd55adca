// The button for an order. Its dialog is loaded when it is first needed.
import { button } from './widgets.js';

/** orderButton shows what an order would do, and asks: {label, do, on, target, node}. */
export const orderButton = (order, kind = '') => button(order.label, async () => (await import('./confirm.js')).confirm(order), kind);
