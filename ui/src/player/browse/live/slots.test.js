import assert from "node:assert/strict";
import { test } from "node:test";
import { slotsOf } from "./slots.ts";

const row = (...times) =>
  slotsOf(
    times.map(([start, end]) => ({ start, end })),
    1000,
    4000,
  ).map(({ from, to, programme }) => `${from}-${to}${programme ? "" : " gap"}`);

test("programmes are cut to the window", () => {
  assert.deepEqual(row([0, 500], [500, 2000], [2000, 9000], [9000, 9500]), ["1000-2000", "2000-4000"]);
});

test("a channel without an EPG can have the focus", () => {
  assert.deepEqual(row(), ["1000-4000 gap"]);
});

test("only a gap that can be seen is a slot", () => {
  assert.deepEqual(row([1500, 2000], [2010, 3000]), ["1000-1500 gap", "1500-2000", "2010-3000", "3000-4000 gap"]);
});
