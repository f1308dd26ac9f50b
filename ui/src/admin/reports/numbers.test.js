import assert from "node:assert/strict";
import { test } from "node:test";
import { change, money, outline, stillWatching } from "./numbers.ts";

const plain = (text) => text?.replaceAll("\u00a0", " ");

test("a change has a sign, and there is none from nothing or to the unknown", () => {
  const f = (now, before, want) => assert.equal(plain(change(now, before)), want);
  f(112, 100, "+12 %");
  f(0, 100, "−100 %");
  f(999, 1000, "±0 %");
  f(25_000, 10, "× 2,500");
  f(5, 0, undefined);
  f(5, null, undefined);
  f(null, 5, undefined);
});

const at = (second) => new Date(1000 * second).toISOString();
const cornersOf = (steps, idle, counted) =>
  outline(
    { from: at(60), to: at(300), curve: steps.map(([start, length, n]) => ({ start: at(start), length, n })) },
    (step) => step.n,
    idle,
    counted,
  )
    .map(([ms, n]) => `${ms / 1000}:${n}`)
    .join(" ");

test("the curve does not bridge a time without viewers", () => {
  const steps = [
    [120, 60, 7],
    [240, 30, 9],
  ];
  assert.equal(cornersOf(steps, 0), "60:0 120:0 120:7 180:7 180:0 240:0 240:9 270:9 270:0 300:0");
  assert.equal(cornersOf(steps.slice(0, 1), null), "60:null 120:null 120:7 180:7 180:null 300:null");
  assert.equal(cornersOf([], 0), "60:0 300:0");
});

test("the curve of a running event does not fall to 0 for the time to come", () => {
  assert.equal(cornersOf([[60, 60, 7]], 0, 100_000), "60:7 120:7 120:null 300:null");
});

test("a step that is longer than the period stays within it", () => {
  assert.equal(cornersOf([[0, 86_400, 3]], 0), "60:3 300:3");
});

test("whoever ends in a tenth has reached all before it", () => {
  assert.deepEqual(stillWatching([2, 0, 1, 1]), [1, 0.5, 0.5, 0.25]);
  assert.deepEqual(stillWatching([0, 0]), [0, 0]);
});

test("an unknown cost and a small one do not look free", () => {
  assert.equal(money(null, "EUR"), "–");
  assert.equal(plain(money(0.001, "EUR")), "< 0.01 EUR");
  assert.equal(plain(money(1234.5, "€")), "≈ 1,234.50 €");
  assert.equal(money(0), "0");
});
