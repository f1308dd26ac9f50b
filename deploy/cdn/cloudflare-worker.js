// A Cloudflare Worker that checks weir's signatures, and sends segments from Cloudflare's cache.
// It needs no change. docs/reference/cdn-recipes.md has the steps; a test runs this very file in workerd.

/**
 * @typedef {object} Env
 * @property {string} WEIR_KEYS A secret: the signing key. While you replace it, both with a blank between them.
 * @property {string} WEIR_PULL_KEY A secret: the pull key.
 * @property {string} WEIR_EDGES The edges' URLs with blanks between them, in the order in which they are tried.
 */

// Servers differ in how they read these, so such a path could lead out of its prefix.
const ambiguous = /\/\.\.?(\/|$)|\/\/|[\\#]|%(2e|2f|5c)/i;

export default {
  /** @type {(request: Request, env: Env) => Promise<Response>} */
  async fetch(request, env) {
    const found = await respond(request, env);
    const response = new Response(found.body, found);
    response.headers.set("Access-Control-Allow-Origin", "*");
    response.headers.delete("Vary"); // the edge varies by the pull key, which no viewer sends
    return response;
  },
};

/** @type {(request: Request, env: Env) => Promise<Response>} */
async function respond(request, env) {
  if (request.method === "OPTIONS") {
    const headers = {
      "Access-Control-Allow-Methods": "GET, HEAD, OPTIONS",
      "Access-Control-Allow-Headers": request.headers.get("Access-Control-Request-Headers") ?? "",
      "Access-Control-Max-Age": "7200",
    };
    return new Response(null, { status: 204, headers });
  }
  if (request.method !== "GET" && request.method !== "HEAD") {
    return new Response(null, { status: 405, headers: { Allow: "GET, HEAD, OPTIONS" } });
  }
  const path = request.url.replace(/^\w+:\/\/[^/]*|\?.*/g, ""); // URL would resolve dot segments
  const token = new URL(request.url).searchParams.get("token") ?? "";
  if (ambiguous.test(path) || !(await opens(token, path, env.WEIR_KEYS).catch(() => false))) {
    return new Response(null, { status: 403 });
  }
  return pull(request, path, env);
}

/** @type {(token: string, path: string, keys: string) => Promise<boolean>} */
async function opens(token, path, keys) {
  const [, header = "", payload = "", signature = ""] = /^([\w-]+)\.([\w-]+)\.([\w-]{43})$/.exec(token) ?? [];
  const decode = (/** @type {string} */ part) => atob(part.replaceAll("-", "+").replaceAll("_", "/"));
  const bytes = (/** @type {string} */ text) => Uint8Array.from(text, (c) => c.charCodeAt(0));
  // A short key would let everybody sign.
  for (const text of keys.match(/\S{32,}/g) ?? []) {
    const key = await crypto.subtle.importKey("raw", bytes(text), { name: "HMAC", hash: "SHA-256" }, false, ["verify"]);
    // verify compares in constant time.
    if (await crypto.subtle.verify("HMAC", key, bytes(decode(signature)), bytes(`${header}.${payload}`))) {
      /** @type {{exp: unknown, path: string[]}} */
      const claims = JSON.parse(decode(payload));
      const current = typeof claims.exp === "number" && Date.now() < claims.exp * 1000;
      return JSON.parse(decode(header)).alg === "HS256" && current && claims.path.some((p) => path.startsWith(p));
    }
  }
  return false;
}

/**
 * Fetches through Cloudflare's cache, which coalesces requests. Its key is the URL, so that has no query.
 * @type {(request: Request, path: string, env: Env) => Promise<Response>}
 */
async function pull(request, path, env) {
  const headers = new Headers({ "Weir-CDN-Key": env.WEIR_PULL_KEY });
  const range = request.headers.get("Range");
  if (range) headers.set("Range", range);
  // Cloudflare does not cache .m4s and .ts by default. A negative TTL keeps errors out of its cache.
  const cf = { cacheEverything: true, cacheTtlByStatus: { "300-599": -1 } };
  const options = { method: request.method, headers, cf, redirect: /** @type {const} */ ("manual") };
  for (const edge of env.WEIR_EDGES.match(/\S+/g) ?? []) {
    const response = await fetch(edge.replace(/\/$/, "") + path, options).catch(() => null);
    // By 520 and above, Cloudflare reports that it has not reached the edge.
    if (response && response.status < 520) return response;
    await response?.body?.cancel();
  }
  return new Response(null, { status: 502 });
}
