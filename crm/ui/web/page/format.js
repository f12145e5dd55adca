// Puts times, numbers and lines of the policy into words.
import { live } from './store.js';

/** when is a time by the node's clock, as in what crm prints. It takes seconds since 1970, or a text with its zone. */
export function when(time) {
  const text = typeof time === 'number' ? new Date((time + (live.view.zone ?? 0)) * 1000).toISOString() : time;
  return text.slice(0, 19).replace('T', ' ');
}

export const count = (n, noun) => `${n.toLocaleString('en')} ${noun}${n === 1 ? '' : 's'}`;

export const capital = text => text.charAt(0).toUpperCase() + text.slice(1);

export const some = names => names.length > 4 ? `${names.slice(0, 3).join(', ')} and ${names.length - 3} more` : names.join(', ');

export function ago(time) {
  const minutes = Math.floor((Date.now() - Date.parse(time)) / 60000);
  if (minutes < 1) return 'Just now';
  if (minutes < 60) return `${minutes} min ago`;
  return minutes < 48 * 60 ? `${count(Math.floor(minutes / 60), 'hour')} ago` : `${Math.floor(minutes / 1440)} days ago`;
}

/** latency takes nanoseconds. */
export const latency = ns => `${(ns / 1e6).toFixed(ns < 1e6 ? 2 : ns < 1e7 ? 1 : 0)} ms`;

/** plain rewrites lines of a transition summary, such as "Move web ( a -> b )". */
export const plain = text => text.replace(/^ *\*? */gm, '').replace(/ +/g, ' ').replace(/ due to node availability/g, '')
  .replace(/^Fence \((\w+)\) (\S+)(?: '.*')?/gm, 'Fence $2 ($1)')
  .replace(/\( (?:\w+ -> )?(?:Promoted|Unpromoted|Stopped) (\S+) \)/g, 'on $1')
  .replace(/\( (?:(?:Promoted|Unpromoted) )?(\S+) -> (\S+) \)/g, 'from $1 to $2').replace(/\( (\S+) \)/g, 'on $1').trim();

/** base is the id of a resource without the number of its instance. */
export const base = id => id.split(':')[0];
