import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as settle } from "node:timers/promises";

globalThis.location = new URL("http://edge/play/");
globalThis.document = { documentElement: { dataset: {} } };
const { bypassSlowCDN } = await import("./bypass.ts");

const playlist = "http://edge/s/link/live/a/hd/steady.m3u8";
const atEdge = "http://edge/s/link/live/a/hd/7.m4s";
const atCDN = "http://cdn/live/a/hd/7.m4s?signature=x";

/** Returns a stand-in for hls.js, whose edge tells the time unless it is lost. */
function player(t, { lost = false } = {}) {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  t.mock.method(globalThis, "fetch", () => (lost ? Promise.reject(new Error("refused")) : Promise.resolve({})));
  const startLoad = t.mock.fn();
  const hls = { config: {}, latestLevelDetails: { live: true }, hasEnoughToStart: true, stopLoad() {}, startLoad };
  const reported = [];
  const source = { url: "http://site/s/link/live/a/index.m3u8" };
  bypassSlowCDN(hls, { source, video: { currentTime: 12 }, reports: { error: (code) => reported.push(code) } });
  return {
    reported,
    restarts: () => startLoad.mock.calls.map((call) => call.arguments[0]),
    request(url, baseurl = playlist, part = null) {
      const xhr = Object.assign(new EventTarget(), { url, OPENED: 1, readyState: 1 });
      xhr.open = (_, to) => Object.assign(xhr, { url: `${to}` });
      hls.config.xhrSetup(xhr, url, { frag: { baseurl, sn: 7 }, part });
      return xhr;
    },
    async advance(milliseconds) {
      t.mock.timers.tick(milliseconds);
      await settle();
    },
  };
}

test("a segment that hangs after a redirect comes from the edge, and later ones from the CDN again", async (t) => {
  const p = player(t);
  p.request(atEdge);
  await p.advance(1500);
  assert.deepEqual(p.restarts(), [12]);
  assert.equal(p.request(atEdge).url, `${atEdge}?weir_direct=1`);
  await p.advance(1500);
  assert.deepEqual(p.restarts(), [12]);
  const later = performance.now() + 5000;
  t.mock.method(performance, "now", () => later);
  assert.equal(p.request(atEdge).url, atEdge);
});

test("a segment that is listed at the CDN gets the playlist's credential, and not the signature", async (t) => {
  const p = player(t);
  const viaCDN = `${playlist}?token=t&weir_cdn=m`;
  Object.assign(p.request(atCDN, viaCDN), { status: 502, responseURL: atCDN }).dispatchEvent(new Event("load"));
  assert.equal(p.request(atCDN, viaCDN).url, `${atEdge}?token=t&weir_cdn=m&weir_direct=1`);
  assert.equal(p.request(atCDN).url, atCDN); // Another maker's origin has listed that host.
  assert.equal(p.request("http://adverts/spot/1.m4s", viaCDN).url, "http://adverts/spot/1.m4s");
  assert.equal(p.request("http://other/1.m4s", "http://other/a.m3u8").url, "http://other/1.m4s");
});

test("a CDN that is late three times in a row is reported", async (t) => {
  const p = player(t);
  let now = performance.now();
  t.mock.method(performance, "now", () => now);
  const hangs = async (times) => {
    for (let i = 0; i < times; i++) {
      p.request(atEdge);
      await p.advance(1500);
      now += 5000;
    }
  };
  await hangs(2);
  Object.assign(p.request(atEdge), { status: 200, readyState: 4 }).dispatchEvent(new Event("load"));
  await hangs(2);
  assert.deepEqual(p.reported, []);
  await hangs(1);
  assert.deepEqual(p.reported, ["fragLoadTimeOut"]);
});

test("the CDN is not blamed for a lost edge", async (t) => {
  const p = player(t, { lost: true });
  p.request(atEdge).dispatchEvent(new Event("error"));
  await p.advance(1500);
  assert.deepEqual(p.restarts(), []);
  assert.equal(p.request(atEdge).url, atEdge);
});

test("the CDN is not blamed for a full edge, a long download or a part", async (t) => {
  const p = player(t);
  const refused = Object.assign(p.request(atEdge), { status: 503, responseURL: atEdge, readyState: 4 });
  refused.dispatchEvent(new Event("load"));
  p.request(atEdge).readyState = 3;
  p.request(atEdge, playlist, {});
  await p.advance(1500);
  assert.deepEqual(p.restarts(), []);
  assert.equal(p.request(atEdge).url, atEdge);
});
