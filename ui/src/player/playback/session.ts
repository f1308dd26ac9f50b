// The viewer's session of CMCD. It is that of the page, so a viewer who loads the stream again still counts once.

declare global {
  var weirSession: string | undefined;
}

// early.ts has a copy of this module, and may have named it already.
globalThis.weirSession ??= Array.from(crypto.getRandomValues(new Uint8Array(16)), (b) =>
  b.toString(16).padStart(2, "0"),
).join("");

export const sid = globalThis.weirSession;

/** Names the session in a request that the page makes for an engine. The edge would otherwise count a second viewer. */
export function withSession(url: string): string {
  return `${url}${url.includes("?") ? "&" : "?"}CMCD=${encodeURIComponent(`sid="${sid}",su,v=2`)}`;
}
