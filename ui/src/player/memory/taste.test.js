import assert from "node:assert/strict";
import { test } from "node:test";
import { tasteOf } from "./taste.ts";

const video = (name, more) => ({ kind: "vod", name, at: 1, finished: true, ...more });

test("a series counts once, and what was dismissed or only glimpsed chooses nothing", () => {
  const episodes = Array.from({ length: 40 }, (_, i) => video(`e${i}`, { series: "dragons" }));
  const dismissed = { kind: "series", name: "soap", at: 1, removed: true };
  const glimpsed = video("dull", { finished: false, position: 30, duration: 5400 });
  const channel = { kind: "live", name: "news", at: 7, duration: 60 };
  assert.equal(
    tasteOf([dismissed, glimpsed, ...episodes, video("news/@5"), video("a&b"), channel]),
    "watched=series/dragons,vod/a%26b&channels=news:60:7&without=series/soap,vod/dull",
  );
  assert.equal(tasteOf([dismissed, glimpsed]), undefined);
});

test("the fullest history has a bounded size", () => {
  const named = (i) => `${i}`.padEnd(200, "x");
  const videos = Array.from({ length: 400 }, (_, i) => video(named(i)));
  const channels = Array.from({ length: 50 }, (_, i) => ({ kind: "live", name: named(i), at: 1 }));
  assert.ok(tasteOf([...videos, ...channels]).length < 7100);
});
