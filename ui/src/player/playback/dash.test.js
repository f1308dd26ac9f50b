import assert from "node:assert/strict";
import { test } from "node:test";
import { retriesFor } from "./dash.ts";

const element = (tagName, attributes = {}, children = []) => ({ tagName, attributes, children });

/** Returns a steered MPD that lists so many edges after the host that sent it. */
function mpd(type, edges, ...others) {
  const bases = Array.from({ length: 1 + edges }, () => element("BaseURL"));
  return element("MPD", { type }, [...bases, ...others, element("ContentSteering")]);
}

test("Shaka is impatient only if it has another edge, and no request waits for the encoder", () => {
  const lowLatency = element("ServiceDescription", {}, [element("Latency", { target: "2500" })]);
  assert.equal(retriesFor(mpd("dynamic", 2)).connectionTimeout, 2500);
  assert.equal(retriesFor(mpd("dynamic", 1)).connectionTimeout, undefined);
  assert.equal(retriesFor(mpd("dynamic", 2, lowLatency)).connectionTimeout, undefined);
});

test("a video outlasts a line that is down for half a minute", () => {
  const { connectionTimeout, maxAttempts } = retriesFor(mpd("static", 2));
  assert.ok(connectionTimeout * maxAttempts > 30_000);
});
