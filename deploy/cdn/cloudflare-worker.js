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

// In milliseconds. A worker may wait for six responses at once, and has requested the sixth edge after 1.6 s.
const firstHedgeAfter = 1000;
const nextHedgeAfter = 150;
const demotedFor = 30_000;

/**
 * Until when an edge that has failed or was overtaken is tried last. Each edge has its own URLs in Cloudflare's cache,
 * so without this even cache hits would wait for a silent edge.
 * @type {Map<string, number>}
 */
const demotedUntil = new Map();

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
  const isDemoted = (/** @type {string} */ edge) => Number(Date.now() < (demotedUntil.get(edge) ?? 0));
  const edges = [...(env.WEIR_EDGES.match(/\S+/g) ?? [])].sort((a, b) => isDemoted(a) - isDemoted(b));
  return hedge(edges, (edge, signal) => fetch(edge.replace(/\/$/, "") + path, { ...options, signal }));
}

/**
 * Returns the first response of any edge. An edge may be silent, or may wait for the segment, and the worker cannot
 * tell which. So it requests the next edge too, and cancels nothing before one has responded.
 * @type {(edges: string[], send: (edge: string, signal: AbortSignal) => Promise<Response>) => Promise<Response>}
 */
async function hedge(edges, send) {
  /** @type {Map<string, {cancel: AbortController, result: Promise<{edge: string, response: Response | null}>}>} */
  const pending = new Map();
  const untried = [...new Set(edges)];
  let isHedging = false;
  let error = "destination_unavailable";
  while (untried.length > 0 || pending.size > 0) {
    const next = untried.shift();
    if (next) {
      const cancel = new AbortController();
      const sent = send(next, cancel.signal).catch(() => null);
      pending.set(next, { cancel, result: sent.then((response) => ({ edge: next, response })) });
    }
    const results = [...pending.values()].map((p) => p.result);
    const delay = untried.length > 0 ? [sleep(isHedging ? nextHedgeAfter : firstHedgeAfter)] : [];
    const result = await Promise.race([...results, ...delay]);
    if (!result) {
      isHedging = true;
      continue;
    }

    const { edge, response } = result;
    pending.delete(edge);
    // By 520 and above, Cloudflare reports that it has not reached the edge.
    if (response && response.status < 520) {
      for (const [other, { cancel }] of pending) {
        cancel.abort();
        if (edges.indexOf(other) < edges.indexOf(edge)) demotedUntil.set(other, Date.now() + demotedFor);
      }
      return response;
    }
    await response?.body?.cancel();
    demotedUntil.set(edge, Date.now() + demotedFor);
    if (response?.status === 525 || response?.status === 526) {
      error = "tls_certificate_error";
      console.error(`${edge}: Cloudflare refuses its certificate or its TLS handshake (${response.status})`);
    } else {
      console.error(`${edge}: Cloudflare cannot reach it (${response?.status ?? "no response"})`);
    }
  }
  // weir's check reads the cause from this field (RFC 9209).
  return new Response(null, { status: 502, headers: { "Proxy-Status": `weir-worker; error=${error}` } });
}

/** @type {(milliseconds: number) => Promise<null>} */
function sleep(milliseconds) {
  return new Promise((resolve) => setTimeout(() => resolve(null), milliseconds));
}
