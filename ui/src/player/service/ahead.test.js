import assert from "node:assert/strict";
import { test } from "node:test";
import { requestAhead, takeOrFetch } from "./ahead.ts";

test("a request that was sent ahead is taken once, and ends with its taker's signal", (t) => {
  const { mock } = t.mock.method(globalThis, "fetch", () => new Promise(() => {}));
  const taker = new AbortController();
  assert.equal(requestAhead("a"), takeOrFetch("a", { signal: taker.signal }));
  taker.abort();
  assert.ok(mock.calls[0].arguments[1].signal.aborted);
  takeOrFetch("a", {});
  assert.equal(mock.callCount(), 2);
});

test("an old playlist is requested again", (t) => {
  t.mock.method(globalThis, "fetch", () => new Promise(() => {}));
  const ahead = requestAhead("a");
  const later = performance.now() + 7000;
  t.mock.method(performance, "now", () => later);
  assert.notEqual(takeOrFetch("a", {}), ahead);
});
