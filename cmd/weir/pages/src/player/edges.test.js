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
function steered(t, keys) {
  const level = { pathwayId: "_entry", uri: "http://own/a.m3u8" };
  const listeners = {};
  const hls = {
    constructor: { Events: { STEERING_MANIFEST_LOADED: "steered" } },
    config: { loader: Loader, playlistLoadPolicy: { default: {} } },
    levels: [level],
    loadLevelObj: level,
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
  t.after(leaveSilentEdges(hls, {}));
  const clones = ["far", "near"].map((ID) => ({ ID, "URI-REPLACEMENT": { HOST: ID } }));
  const steeringManifest = { "PATHWAY-PRIORITY": ["_entry", "far", "near"], "PATHWAY-CLONES": clones, ...keys };
  listeners.steered("steered", { steeringManifest });
  return hls;
}

/** Lets the player's edge go silent, and returns where it moves. Only the hosts in delays respond. */
async function movesTo(t, keys, delays) {
  t.mock.method(globalThis, "fetch", ({ hostname }) =>
    hostname in delays ? sleep(delays[hostname], { ok: true }) : new Promise(() => {}),
  );
  const hls = steered(t, keys);
  const xhr = new EventTarget();
  hls.config.xhrSetup(xhr, "http://own/1.m4s", {});
  xhr.dispatchEvent(Object.assign(new Event("progress"), { loaded: 1 }));
  while (hls.levels[0].pathwayId === "_entry") await sleep(10, undefined, { signal: t.signal });
  return hls.levels[0].pathwayId;
}

const zones = { "WEIR-NEAR": ["near"] };
const soon = { timeout: 10_000 };

test("the player stays in its zone, even if another responds sooner", soon, async (t) => {
  assert.equal(await movesTo(t, zones, { far: 0, near: 80 }), "near");
});

test("the player leaves a zone that is silent", soon, async (t) => {
  assert.equal(await movesTo(t, zones, { far: 0 }), "far");
});

test("the order of a manifest holds if it tells no zones", soon, async (t) => {
  assert.equal(await movesTo(t, {}, { far: 0, near: 0 }), "far");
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
