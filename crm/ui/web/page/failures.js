// The operations that have failed and were not cleaned up.
import { h } from './dom.js';
import { when } from './format.js';
import { icon } from './widgets.js';

const CODES = { 1: 'error', 2: 'invalid parameter', 3: 'not implemented', 4: 'insufficient privileges', 5: 'not installed', 6: 'not configured',
  7: 'not running', 8: 'promoted', 9: 'failed while promoted' };

export const failureList = failures => h('ul.rows.failures', { id: 'failures' }, failures.map(f => h('li', icon('bad'), h('div',
  h('b', `The ${f.operation} of ${f.resource} on ${f.node} failed`), f.time && h('span.soft', ` at ${when(f.time)}`),
  h('p', f.reason || CODES[f.rc] || `exit code ${f.rc}`),
  f.output && f.output !== f.reason && h('details', h('summary', 'Output of the agent'), h('pre', f.output))))));
