// With two origins: what the origins and encoders are doing, and buttons that stop and start them.
'use strict';

const rows = new Map(); // by name. They stay, so that a button keeps the focus.

function rowOf(list, name) {
  if (rows.has(name)) return rows.get(name);
  const row = { item: document.createElement('li'), text: document.createElement('span'), button: document.createElement('button') };
  row.button.addEventListener('click', async () => {
    row.button.disabled = true;
    try {
      await askParts(`/${name}/${row.button.textContent}`, 'POST');
    } catch (e) { say(e.message, true); }
    row.button.disabled = false;
  });
  row.item.append(row.text, row.button);
  $(list).append(row.item);
  rows.set(name, row);
  return row;
}

async function askParts(path, method) {
  const answer = await fetch('/player/parts' + path, { method, cache: 'no-store' });
  if (!answer.ok) throw new Error(await answer.text());
  state.parts = await answer.json();
  for (const list of ['origins', 'encoders']) {
    for (const part of state.parts[list]) {
      const { item, text, button } = rowOf(list, part.name);
      text.textContent = `${part.name} ${part.state}`;
      item.className = { leads: 'on', 'on air': 'on', follows: 'spare', 'stands by': 'spare', stopped: 'failed' }[part.state] || '';
      button.textContent = part.state === 'stopped' ? 'start' : 'stop';
      button.setAttribute('aria-label', `${button.textContent} ${part.name}`);
    }
  }
  $('why').textContent = state.parts.why ? `On air because ${state.parts.why}.` : '';
}

async function watchParts() {
  $('parts').hidden = false;
  $('what').textContent = 'two encoders, two origins, a cluster of edges, one live channel';
  for (;;) {
    try {
      await askParts('', 'GET');
    } catch (e) { $('why').textContent = `The demo does not answer: ${e.message}`; }
    await new Promise((done) => setTimeout(done, 500));
  }
}
