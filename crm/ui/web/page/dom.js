// Makes and updates elements. Names and outputs come from elsewhere, so they are always set as text and never as markup.

/** @type {(id: string) => any} */
export const $ = id => document.getElementById(id);

const HANDLERS = ['onclick', 'onchange', 'oninput', 'onsubmit'];

function fill(element, classes, parts) {
  if (classes.length) element.setAttribute('class', classes.join(' '));
  for (const part of parts.flat(Infinity)) {
    if (part === undefined || part === null || part === false || part === '') continue;
    if (part instanceof Node || typeof part !== 'object') {
      element.append(part);
      continue;
    }
    for (const [name, value] of Object.entries(part)) {
      if (HANDLERS.includes(name)) element[name] = value;
      else if (name === 'style') Object.assign(element.style, value); // the content security policy allows no attribute
      else if (value !== undefined && value !== false) element.setAttribute(name, value === true ? '' : value);
    }
  }
  return element;
}

/** h makes the element "tag.class.class". Parts are children, texts, lists of them, and objects with attributes. */
export function h(selector, ...parts) {
  const [tag, ...classes] = selector.split('.');
  return fill(document.createElement(tag), classes.filter(Boolean), parts);
}

/** svg is h for drawings. */
export function svg(selector, ...parts) {
  const [tag, ...classes] = selector.split('.');
  return fill(document.createElementNS('http://www.w3.org/2000/svg', tag), classes.filter(Boolean), parts);
}

/**
 * patch makes the children of an element equal to the parts. It keeps the elements that are there, and with them the
 * focus, what was typed and what was unfolded. An element with another data-key is replaced, so that a button never
 * turns into another one.
 */
export function patch(parent, ...parts) {
  merge(parent, fill(document.createDocumentFragment(), [], parts));
}

function merge(parent, wanted) {
  const next = [...wanted.childNodes];
  const keys = new Set(next.map(node => node.dataset?.key));
  next.forEach((node, i) => {
    const key = node.dataset?.key;
    while (parent.childNodes[i]?.dataset?.key && !keys.has(parent.childNodes[i].dataset.key)) parent.childNodes[i].remove();
    const old = parent.childNodes[i];
    if (old && old.nodeName === node.nodeName && old.dataset?.key === key) update(old, node);
    else parent.insertBefore(node, old ?? null);
  });
  while (parent.childNodes.length > next.length) parent.lastChild.remove();
}

function update(old, node) {
  if (node.nodeType === Node.TEXT_NODE) {
    if (old.data !== node.data) old.data = node.data; // a screen reader repeats what is set again
    return;
  }
  for (const name of new Set([...old.getAttributeNames(), ...node.getAttributeNames()])) {
    const value = node.getAttribute(name);
    if (name === 'open' || value === old.getAttribute(name)) continue;
    if (value === null) old.removeAttribute(name);
    else if (name === 'style') old.style.cssText = node.style.cssText;
    else old.setAttribute(name, value);
  }
  for (const name of HANDLERS) old[name] = node[name];
  merge(old, node);
}
