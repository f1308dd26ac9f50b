// Builds and updates the page's elements. All that comes from the network becomes text, never markup.

export const $ = id => document.getElementById(id);

// h returns an element. attributes is an object, or a string for the class alone.
export function h(tag, attributes, ...children) {
  const e = document.createElement(tag);
  for (const [name, value] of Object.entries(typeof attributes === 'string' ? { class: attributes } : attributes ?? {})) {
    if (value || value === 0) e.setAttribute(name, value);
  }
  e.append(...present(children));
  return e;
}

const present = children => children.flat(Infinity).filter(c => c || c === 0);

// fill gives parent these children and changes only what differs, so that focus, scroll positions,
// selected text and pictures outlive an update. Where rows change places, the focus follows its row.
export function fill(parent, ...children) {
  const focused = parent.contains(document.activeElement) && { ...document.activeElement.dataset };
  patch(parent, h('div', null, ...children));
  for (const bar of parent.querySelectorAll('[data-part]')) bar.style.setProperty('--part', bar.dataset.part);
  if (!focused?.do) return;
  [...parent.querySelectorAll('button')].find(b => b.dataset.do === focused.do && b.dataset.arg === focused.arg)?.focus({ preventScroll: true });
}

function patch(old, next) {
  const have = [...old.childNodes], want = [...next.childNodes];
  want.forEach((w, i) => {
    const o = have[i];
    if (!o) old.append(w);
    else if (o.nodeName !== w.nodeName) o.replaceWith(w);
    else if (o.nodeType === Node.TEXT_NODE) { if (o.data !== w.data) o.data = w.data; }
    else {
      for (const name of o.getAttributeNames()) if (!w.hasAttribute(name)) o.removeAttribute(name);
      for (const { name, value } of w.attributes) if (o.getAttribute(name) !== value) o.setAttribute(name, value);
      patch(o, w);
    }
  });
  for (const o of have.slice(want.length)) o.remove();
}

// table returns a table of rows. A column is {title, kind, cell}: kind is the class of its cells, and
// cell returns a row's content. Without rows it returns the note none.
export function table(columns, rows, none, rowAttributes) {
  if (!rows.length) return none && note(none);
  columns = columns.filter(Boolean);
  return h('table', null,
    h('thead', null, h('tr', null, columns.map(c => h('th', { scope: 'col', class: c.kind, 'aria-sort': c.sorted }, c.title)))),
    h('tbody', null, rows.map(r => h('tr', rowAttributes?.(r), columns.map(c => h('td', c.kind, c.cell(r)))))));
}

export const note = text => h('p', 'note', text);
export const state = (text, tone) => h('span', 'state ' + tone, text.replaceAll('_', ' '));
export const button = (text, action, arg, kind) => h('button', { 'data-do': action, 'data-arg': arg, class: kind }, text);
export const bar = (part, tone) => h('span', { class: 'bar ' + tone, 'data-part': Math.round(100 * Math.min(1, part)) + '%' });
