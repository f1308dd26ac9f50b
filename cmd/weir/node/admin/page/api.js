// Asks the node. The admin token goes only into the Authorization field, and is kept until the tab closes.

const key = 'weir.token';

// stored reads or writes a storage of the browser, which may refuse both.
export function stored(storage, name, value) {
  try {
    if (value === undefined) return window[storage].getItem(name) ?? '';
    if (value) window[storage].setItem(name, value);
    else window[storage].removeItem(name);
  } catch { /* the page works without */ }
  return '';
}

let token = stored('sessionStorage', key);
let skew = 0; // of the node's clock, in ms

export function setToken(value) {
  token = value;
  stored('sessionStorage', key, value);
}

export const authorization = () => token && 'Bearer ' + token;

// now returns the time on the node, to about a second: the browser's clock may be wrong.
export const now = () => Date.now() + skew;

// ask returns the JSON at a path relative to the page. Its error has the status, if there was an answer.
export async function ask(path, { method = 'GET', body, as = authorization() } = {}) {
  const headers = { Accept: 'application/json', ...as && { Authorization: as }, ...body && { 'Content-Type': 'application/json' } };
  const answer = await fetch(path, { method, headers, body: body && JSON.stringify(body), cache: 'no-store', signal: AbortSignal.timeout(15000) });
  const ahead = Date.parse(answer.headers.get('Date')) + 500 - Date.now();
  if (Math.abs(ahead - skew) > 2000) skew = ahead;
  const said = answer.headers.get('Content-Type') === 'application/json' ? await answer.json() : { error: (await answer.text()).slice(0, 300) };
  if (!answer.ok || said.error) throw Object.assign(new Error(said.error || 'status ' + answer.status), { status: answer.status });
  return said;
}

// poll calls turn, and again after the pause in ms that it returns, while the page is visible. The
// function that it returns asks for a turn now. Turns never overlap.
export function poll(turn) {
  let timer, busy = false, again = false;
  async function run() {
    clearTimeout(timer);
    if (busy) { again = true; return; }
    if (document.hidden) return;
    busy = true;
    let pause = 2000;
    try {
      pause = await turn() ?? pause;
    } finally {
      timer = setTimeout(run, again ? 0 : pause);
      busy = again = false;
    }
  }
  document.addEventListener('visibilitychange', run);
  run();
  return run;
}
