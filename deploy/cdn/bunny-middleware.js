// A middleware script for a pull zone of Bunny, whose own timeouts wait at least 3 s for a silent edge.
// It runs only on cache misses, and leaves the signatures to the pull zone's Token Authentication.
// It needs no change. docs/reference/cdn-recipes.md has the steps; a test runs this very file with a stub of the SDK.
//
// WEIR_EDGES     a variable: the edges' URLs with blanks between them, in the order in which they are tried
// WEIR_PULL_KEY  a secret: the pull key
import * as BunnySDK from "@bunny.net/edgescript-sdk";

// In milliseconds. The script has requested the sixth edge after 1.6 s.
const firstHedgeAfter = 1000;
const nextHedgeAfter = 150;

BunnySDK.net.http.servePullZone().onOriginRequest(({ request }) => pull(request));

// Returns the first response of any edge. An edge may be silent, or may wait for the segment, and the script cannot
// tell which. So it requests the next edge too, and cancels nothing before one has responded.
async function pull(request) {
  const path = new URL(request.url).pathname;
  const headers = new Headers({ "Weir-CDN-Key": Deno.env.get("WEIR_PULL_KEY") });
  for (const name of ["Range", "Origin", "Access-Control-Request-Method", "Access-Control-Request-Headers"]) {
    if (request.headers.has(name)) headers.set(name, request.headers.get(name));
  }
  const options = { method: request.method, headers, redirect: "manual" };
  const edges = Deno.env.get("WEIR_EDGES").match(/\S+/g);
  const cancels = edges.map(() => new AbortController());
  const attempts = edges.map(async (edge, i) => {
    if (i > 0) await sleep(firstHedgeAfter + (i - 1) * nextHedgeAfter);
    const response = await fetch(edge.replace(/\/$/, "") + path, { ...options, signal: cancels[i].signal });
    return { response, cancel: cancels[i] };
  });
  try {
    const first = await Promise.any(attempts);
    for (const cancel of cancels) {
      if (cancel !== first.cancel) cancel.abort();
    }
    return first.response;
  } catch (failure) {
    console.error(`no edge responds: ${failure.errors.join("; ")}`);
    return new Response(null, { status: 502, headers: { "Cache-Control": "no-store" } });
  }
}

function sleep(milliseconds) {
  return new Promise((resolve) => setTimeout(resolve, milliseconds));
}
