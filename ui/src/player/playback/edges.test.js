import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { leaveSilentEdges } from "./edges.ts";

globalThis.location = { href: "http://own/" };

class Loader {
  stats = { loading: { start: 0 } };
  load(_, config) {
    this.policy = config.loadPolicy;
  }
}

/** Returns a stand-in for hls.js that plays from the host "own", and has received a manifest with these keys. */
function steered(t, keys, video = {}) {
  const level = { pathwayId: "_entry", uri: "http://own/a.m3u8" };
  const listeners = {};
  const hls = {
    constructor: { Events: { STEERING_MANIFEST_LOADED: "steered" } },
    config: { loader: Loader, playlistLoadPolicy: { default: {} } },
    levels: [level],
    loadLevelObj: level,
    latestLevelDetails: { targetduration: 2 },
    bandwidthEstimate: 2e6, // A segment takes a second.
    loadingEnabled: true,
    hasEnoughToStart: true,
    on: (event, listener) => Object.assign(listeners, { [event]: listener }),
    off() {},
    stopLoad() {},
    startLoad() {},
    set pathwayPriority([id]) {
      level.pathwayId = id;
    },
  };
  t.after(leaveSilentEdges(hls, video));
  const clones = ["far", "near"].map((ID) => ({ ID, "URI-REPLACEMENT": { HOST: ID } }));
  const steeringManifest = { "PATHWAY-PRIORITY": ["_entry", "far", "near"], "PATHWAY-CLONES": clones, ...keys };
  listeners.steered("steered", { steeringManifest });
  hls.pathwayPriority = steeringManifest["PATHWAY-PRIORITY"];
  return hls;
}

/**
 * Lets the player's edge go silent, and returns where it moves. Only the hosts in delays respond: with the time at once,
 * and with the playlist after their delay. The player's buffer lasts for so many seconds.
 */
async function movesTo(t, keys, delays, { buffer = 0, bitrate = 1e6, failing } = {}) {
  t.mock.method(globalThis, "fetch", ({ hostname, pathname }) => {
    if (!(hostname in delays)) return new Promise(() => {});
    if (pathname === "/weir-time") return sleep(0, { ok: true });
    return sleep(delays[hostname], { ok: hostname !== failing }, { ref: false });
  });
  const hls = steered(t, keys, { currentTime: 0, buffered: { length: 1, start: () => 0, end: () => buffer } });
  hls.loadLevelObj.bitrate = bitrate;
  const xhr = new EventTarget();
  hls.config.xhrSetup(xhr, "http://own/1.m4s", {});
  xhr.dispatchEvent(Object.assign(new Event("progress"), { loaded: 1 }));
  while (hls.levels[0].pathwayId === "_entry") await sleep(10, undefined, { signal: t.signal });
  return hls.levels[0].pathwayId;
}

const zones = { "WEIR-NEAR": ["near"] };
const soon = { timeout: 10_000 };
/** Less than the player would wait for a neighbour. */
const withoutWaiting = { timeout: 5000 };

test("a player with a buffer stays in its zone, even if another responds sooner", soon, async (t) => {
  assert.equal(await movesTo(t, zones, { far: 0, near: 80 }, { buffer: 3 }), "near");
});

test("a player at low latency leaves its zone, even if a neighbour responds sooner", soon, async (t) => {
  assert.equal(await movesTo(t, zones, { far: 80, near: 0 }, { buffer: 2.8 }), "far");
});

test("a player at low latency takes a neighbour if the other zone is silent", withoutWaiting, async (t) => {
  assert.equal(await movesTo(t, zones, { near: 0 }, { buffer: 1 }), "near");
});

test("a player at low latency takes a neighbour if the other zone is full", soon, async (t) => {
  const full = { ...zones, "PATHWAY-PRIORITY": ["_entry", "near", "far"] };
  assert.equal(await movesTo(t, full, { far: 0, near: 80 }, { buffer: 1 }), "near");
});

test("a player with a buffer waits for a neighbour that is late with the playlist", soon, async (t) => {
  assert.equal(await movesTo(t, zones, { far: 0, near: 1000 }, { buffer: 3 }), "near");
});

test("a player whose buffer would not outlast a move and a segment leaves its zone", soon, async (t) => {
  assert.equal(await movesTo(t, zones, { far: 0, near: 3000 }, { buffer: 2 }), "far");
  assert.equal(await movesTo(t, zones, { far: 0, near: 3000 }, { buffer: 3, bitrate: 2e6 }), "far");
});

test("the player does not wait for a neighbour that has failed", withoutWaiting, async (t) => {
  assert.equal(await movesTo(t, zones, { far: 0, near: 0 }, { buffer: 30, failing: "near" }), "far");
});

test("the player leaves a zone that is silent", withoutWaiting, async (t) => {
  assert.equal(await movesTo(t, zones, { far: 0 }, { buffer: 30 }), "far");
});

test("the order of a manifest holds if it tells no zones", soon, async (t) => {
  assert.equal(await movesTo(t, {}, { far: 0, near: 0 }), "far");
});

test("a CDN that is silent does not drive the player from its edge", soon, async (t) => {
  const fetch = t.mock.method(globalThis, "fetch", async () => ({ ok: true }));
  const hls = steered(t, {}, { currentTime: 0, buffered: { length: 0 } });
  const hang = (url) => {
    const xhr = new EventTarget();
    hls.config.xhrSetup(xhr, url, {});
    xhr.dispatchEvent(Object.assign(new Event("progress"), { loaded: 1 }));
  };
  hang("http://cdn/1.m4s");
  hang("http://own/2.m4s"); // The edge has redirected it.
  while (fetch.mock.callCount() < 2) await sleep(10, undefined, { signal: t.signal });
  const asked = new Set(fetch.mock.calls.map((call) => `${call.arguments[0]}`));
  assert.deepEqual([...asked], ["http://own/weir-time"]);
  assert.equal(hls.levels[0].pathwayId, "_entry");
});

test("a player that starts makes its first move once it can play, or loads parts", soon, async (t) => {
  const changes = [
    (_, video) => Object.assign(video, { readyState: 3 }),
    (hls) => Object.assign(hls, { lowLatencyMode: true, latestLevelDetails: { partTarget: 0.3 } }),
  ];
  for (const change of changes) {
    const video = { readyState: 0, HAVE_FUTURE_DATA: 3, currentTime: 0, buffered: { length: 0 } };
    const hls = steered(t, { "PATHWAY-PRIORITY": ["near", "far"] }, video);
    await sleep(120); // The player looks twice meanwhile.
    assert.equal(hls.levels[0].pathwayId, "_entry");
    change(hls, video);
    while (hls.levels[0].pathwayId === "_entry") await sleep(10, undefined, { signal: t.signal });
    assert.equal(hls.levels[0].pathwayId, "near");
  }
});

test("a player that has started on a piece of a segment makes that move once it loads whole ones", soon, async (t) => {
  const video = { readyState: 0, HAVE_FUTURE_DATA: 3, currentTime: 0, buffered: { length: 0 } };
  const hls = steered(t, { "PATHWAY-PRIORITY": ["near", "far"] }, video);
  hls.config.progressive = true;
  video.readyState = 3;
  await sleep(120);
  assert.equal(hls.levels[0].pathwayId, "_entry");
  hls.config.progressive = false;
  while (hls.levels[0].pathwayId === "_entry") await sleep(10, undefined, { signal: t.signal });
});

test("a playlist that times out is requested again, with new time for its body", (t) => {
  const { pLoader } = steered(t, {}).config;
  for (const context of [{}, { deliveryDirectives: { msn: 1 } }]) {
    const loader = new pLoader();
    loader.load(context, { loadPolicy: { timeoutRetry: null } });
    const { timeoutRetry } = loader.policy;
    assert.ok(timeoutRetry.maxNumRetry > 6);
    assert.ok(timeoutRetry.shouldRetry(timeoutRetry, 0, true, undefined, true));
    assert.ok(loader.stats.loading.start > 0);
  }
});
