import assert from "node:assert/strict";
import test from "node:test";
import { merge, news, notAfter } from "./merge.ts";

const video = (name, at, more) => ({ kind: "vod", name, at, ...more });

test("changes give the same memory in any order, and twice", () => {
  const changes = [
    { history: [video("a", 5, { position: 50 }), video("old", 2)], favourites: [video("a", 1)] },
    { history: [video("a", 6, { position: 10 })], languages: { audio: "de", at: 6 } },
    { favourites: [video("a", 1, { removed: true })], languages: { audio: "fr", at: 4 }, cleared: 2 },
  ];
  for (const order of ["012", "210", "1201"]) {
    assert.deepEqual([...order].map((i) => changes[i]).reduce(merge), {
      history: [video("a", 6, { position: 10 })],
      favourites: [video("a", 1, { removed: true })],
      languages: { audio: "de", at: 6 },
      cleared: 2,
    });
  }
});

test("zapping does not push a video out of the history", () => {
  const history = Array.from({ length: 500 }, (_, i) => ({ kind: "live", name: `${i}`, at: 10 + i }));
  const merged = merge({ history: [video("a", 1)] }, { history }).history;
  assert.deepEqual([merged.length, merged[0].name, merged[50].name], [51, "499", "a"]);
});

test("a whole memory reaches a server that has lost it, in a few requests", () => {
  const mine = merge({}, { history: Array.from({ length: 120 }, (_, i) => video(`${i}`, 10 + i)), cleared: 1 });
  let theirs = {};
  for (let i = 0; i < 3; i++) theirs = merge(theirs, news(mine, theirs));
  assert.deepEqual(theirs, mine);
  assert.equal(news(mine, theirs), undefined);
});

test("a clock that was ahead does not win against a later change", () => {
  const ahead = notAfter({ history: [video("a", 9000), video("b", 9000)], cleared: 8990 }, 100, 8910);
  assert.deepEqual(merge(ahead, { history: [video("a", 101)] }).history, [video("a", 101), video("b", 90)]);
});
