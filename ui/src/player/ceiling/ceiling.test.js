import assert from "node:assert/strict";
import { test } from "node:test";
import { Ceiling, parse } from "./ceiling.ts";

test("the ceiling is the lowest mb of the field", () => {
  const f = (value, want) => assert.equal(parse(value), want, value);
  f('"weir";mb=800', 800_000);
  f('"e1";du;mb=800;rtt=3, "cdn";mb=900', 800_000);
  for (const none of [null, '"e1";du', '"a;mb=1;"', '"a";mb=0', '"a";mb=-1', '"a";mb=1x']) f(none, Infinity);
});

test("a ceiling outlasts responses that lack it, and ignores the browser's cache", (t) => {
  let now = 0;
  t.mock.method(performance, "now", () => now);
  t.mock.method(performance, "getEntriesByType", () => [
    { name: "cache", decodedBodySize: 1, transferSize: 0 },
    { name: "edge", decodedBodySize: 1, transferSize: 301 },
  ]);
  const ceiling = new Ceiling(() => {});
  const f = (second, from, value, want) => {
    now = 1000 * second;
    ceiling.note(from, value);
    assert.equal(ceiling.rate, want, `second ${second}`);
  };
  f(0, "cache", '"e";mb=1', Infinity);
  f(1, "edge", '"e";mb=1', 1000);
  f(2, "edge", '"e";mb=2', 2000);
  f(5, "edge", '"e";mb=2', 2000);
  f(14, "edge", null, 2000);
  f(20, "cache", null, 2000);
  f(21, "edge", '"e"', Infinity);
});
