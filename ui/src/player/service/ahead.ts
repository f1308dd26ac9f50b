// Requests that early.ts has sent for main.js. Each of the two has a copy of this module, so the window holds them.

/** After so many milliseconds, a playlist is too old to start with. */
const freshFor = 6000;

interface Ahead {
  response: Promise<Response>;
  controller: AbortController;
  sent: number;
}

declare global {
  var weirAhead: Map<string, Ahead> | undefined;
}

export function requestAhead(url: string): Promise<Response> {
  const controller = new AbortController();
  const response = fetch(url, { signal: controller.signal });
  response.catch(() => {}); // Whoever takes it handles that.
  globalThis.weirAhead ??= new Map();
  globalThis.weirAhead.set(url, { response, controller, sent: performance.now() });
  return response;
}

/** Whether a request has been sent ahead, and has yet to be taken. */
export const isWaiting = (url: string) => !!globalThis.weirAhead?.has(url);

/** Is fetch, but takes a request that has been sent ahead, once. */
export function takeOrFetch(url: string, init: RequestInit): Promise<Response> {
  const ahead = globalThis.weirAhead?.get(url);
  globalThis.weirAhead?.delete(url);
  if (!ahead || performance.now() - ahead.sent > freshFor) return fetch(url, init);
  init.signal?.addEventListener("abort", () => ahead.controller.abort());
  return ahead.response;
}
