import assert from "node:assert/strict";
import { test } from "node:test";
import { isCached, Line, rateOf, timesOf } from "./line.ts";

/** Returns the seconds from the first byte to the last, for TCP that starts slowly. */
function download(bytes, rate, roundTrip) {
  let seconds = 0;
  let rest = bytes;
  for (let window = 14_600; window < rest && (8 * window) / rate < roundTrip; window *= 2) {
    rest -= window;
    seconds += roundTrip;
  }
  return seconds + (8 * rest) / rate;
}

function withStorage(t, storage) {
  globalThis.localStorage = storage;
  t.after(() => delete globalThis.localStorage);
}

function storageOf(text) {
  let kept = text;
  return { getItem: () => kept, setItem: (_, value) => (kept = value) };
}

test("TCP's slow start does not make a fast line look weak", () => {
  for (const rate of [0.4e6, 1.3e6, 2.5e6, 8e6, 30e6]) {
    for (const roundTrip of [0.005, 0.05, 0.1]) {
      const measured = rateOf(170_000, download(170_000, rate, roundTrip), roundTrip);
      assert.ok(
        measured < 1.05 * rate && measured > 0.95 * Math.min(rate, 7e6),
        `${rate} bit/s at ${roundTrip} s measures ${measured}`,
      );
    }
  }
});

test("a line is weak if it is slow, or has little more than the stream needs", () => {
  const line = new Line(0);
  assert.ok(!line.isWeak());
  line.measure(625_000, 1);
  assert.ok(!line.isWeak(3e6));
  assert.ok(line.isWeak(4.5e6));
  line.measure(250_000, 1);
  line.measure(250_000, 1);
  assert.ok(line.isWeak());
});

test("small parts and one brief dip do not count", () => {
  const line = new Line(0);
  line.measure(1e6, 1);
  line.measure(1e6, 10);
  for (let i = 0; i < 10; i++) line.loaded(20_000, { start: 0, first: 0, end: 1000 }, "part");
  assert.equal(line.rate, 8e6);
});

test("a small segment that arrives all at once does not make a weak line look good", () => {
  for (const roundTrip of [0.1, 1]) {
    const line = new Line(roundTrip);
    line.loaded(15_000, { start: 0, first: 200, end: 201 }, "segment");
    assert.ok(line.rate > 1e6 && line.rate < 2e6, `${line.rate} bit/s`);
  }
});

test("an edge that is slow to begin does not make a good line look weak", () => {
  const line = new Line(0.02);
  line.loaded(130_000, { start: 0, first: 400, end: 450 }, "part");
  assert.ok(!line.isWeak());
});

test("a slow download counts unless a busy device explains it", () => {
  const isWeak = (bytes, end, busy, exact = false) => {
    const line = new Line(0);
    line.loaded(bytes, { start: 0, first: 0, end, exact }, "segment", busy);
    return line.isWeak();
  };
  assert.ok(isWeak(18_000, 130, 0));
  assert.ok(!isWeak(18_000, 130, 0.3));
  assert.ok(!isWeak(18_000, 130, 0.3, true));
  assert.ok(isWeak(18_000, 600, 0.3));
  assert.ok(!isWeak(200_000, 600, 0.3));
  assert.ok(isWeak(200_000, 600, 0.3, true));
  assert.ok(isWeak(200_000, 1500, 0.3));
});

test("a fast download counts on a busy device", () => {
  const line = new Line(0);
  line.loaded(20_000, { start: 0, first: 0, end: 20 }, "segment", 1);
  assert.equal(line.rate, 8e6);
});

test("the next page knows the line until it has measured for itself", (t) => {
  withStorage(t, storageOf(null));
  const first = Object.assign(new Line(0), { reserve: 4 });
  first.measure(125_000, 1);
  first.keep();
  const next = new Line(0);
  next.recall();
  assert.deepEqual([next.rate, next.reserve], [1e6, 4]);
  next.measure(1e6, 1);
  assert.equal(next.rate, 8e6);
});

test("dips are forgotten sooner than the rate", (t) => {
  const at = Date.now() - 3600_000;
  withStorage(t, storageOf(JSON.stringify({ rate: 1e6, measured: at, reserve: 4, at })));
  const line = new Line(0);
  line.recall();
  assert.deepEqual([line.rate, line.reserve], [1e6, 0]);
});

test("dips are forgotten while the viewer watches videos", (t) => {
  withStorage(t, storageOf(JSON.stringify({ reserve: 4, at: Date.now() })));
  const video = new Line(0);
  video.recall();
  const later = Date.now() + 3600_000;
  t.mock.method(Date, "now", () => later);
  video.keep();
  const next = new Line(0);
  next.recall();
  assert.deepEqual([video.reserve, next.reserve], [4, 0]);
});

test("a segment from the browser's cache is told from one whose size another host hides", (t) => {
  t.mock.method(performance, "getEntriesByType", () => [
    { name: "cached", responseStart: 5, transferSize: 0, decodedBodySize: 8700 },
    { name: "loaded", responseStart: 5, transferSize: 9000, decodedBodySize: 8700 },
    { name: "hidden", responseStart: 0, transferSize: 0, decodedBodySize: 0 },
    { name: "timed", responseStart: 5, transferSize: 0, decodedBodySize: 0 },
  ]);
  assert.deepEqual(["cached", "loaded", "hidden", "timed", "unknown", ""].filter(isCached), ["cached"]);
});

test("a segment that an edge has redirected to a CDN has the browser's times", (t) => {
  const times = { requestStart: 40, responseStart: 50, responseEnd: 90 };
  t.mock.method(performance, "getEntriesByType", () => [
    { name: "https://tv/s/code/vod/a/1.m4s?CMCD=x", ...times, transferSize: 9000, decodedBodySize: 8700 },
    { name: "https://tv/s/code/vod/a/11.m4s", transferSize: 0, decodedBodySize: 8700 },
  ]);
  assert.deepEqual(timesOf("https://cdn/vod/a/1.m4s?token=x"), { start: 40, first: 50, end: 90, exact: true });
  assert.equal(isCached("https://cdn/vod/a/1.m4s?token=x"), false);
  assert.equal(isCached("https://cdn/vod/a/11.m4s?token=x"), true);
});

test("a rate that no download confirms grows old", (t) => {
  const day = 24 * 3600_000;
  withStorage(t, storageOf(JSON.stringify({ rate: 1e6, measured: Date.now() - 6 * day })));
  const first = new Line(0);
  first.recall();
  first.keep();
  const later = Date.now() + 2 * day;
  t.mock.method(Date, "now", () => later);
  const next = new Line(0);
  next.recall();
  assert.deepEqual([first.rate, next.rate], [1e6, undefined]);
});

test("storage that is denied or damaged is no fault", (t) => {
  for (const storage of [undefined, storageOf("{"), storageOf("null"), storageOf('{"rate":"x","at":"y"}')]) {
    withStorage(t, storage);
    const line = new Line(0);
    line.recall();
    line.keep();
    assert.deepEqual([line.rate, line.reserve], [undefined, 0]);
  }
});
