import assert from "node:assert/strict";
import { test } from "node:test";
import { openingOf } from "./opening.ts";

/** Returns a playlist of 15 segments of 2 s from a sequence number on. `before` has tags for some of those numbers. */
function playlist(name, { first = 100, parts = 0, before = {}, head = "#EXT-X-PART-INF:PART-TARGET=0.5" } = {}) {
  const lines = [
    "#EXTM3U",
    "#EXT-X-TARGETDURATION:2",
    head,
    `#EXT-X-MEDIA-SEQUENCE:${first}`,
    '#EXT-X-MAP:URI="a.mp4"',
  ];
  for (let n = first; n < first + 15; n++) lines.push(before[n] ?? "", "#EXTINF:2.000,", `${n}.m4s`);
  lines.push(...Array(parts).fill('#EXT-X-PART:DURATION=0.5,URI="part.m4s"'));
  return { url: `https://tv/${name}/index.m3u8`, text: lines.join("\r\n") };
}

const segments = (main, audio) => openingOf(640_000, main, audio).map(({ segment }) => segment.slice(11));

test("a channel opens with the start of the segment that is 9 s behind, audio first", () => {
  assert.deepEqual(openingOf(640_000, playlist("video"), playlist("audio")), [
    { init: "https://tv/audio/a.mp4", segment: "https://tv/audio/110.m4s", bytes: 12_000 },
    { init: "https://tv/video/a.mp4", segment: "https://tv/video/110.m4s", bytes: 72_000 },
  ]);
});

test("parts after the last segment count towards that distance", () => {
  assert.deepEqual(segments(playlist("video", { parts: 3 })), ["video/111.m4s"]);
});

test("audio whose playlist has grown meanwhile opens with the same segment", () => {
  assert.deepEqual(segments(playlist("video"), playlist("audio", { first: 101 })), ["audio/110.m4s", "video/110.m4s"]);
});

test("a segment comes with its own init section", () => {
  const before = { 105: '#EXT-X-MAP:URI="b.mp4"', 111: '#EXT-X-MAP:URI="c.mp4"' };
  assert.equal(openingOf(640_000, playlist("video", { before }))[0].init, "https://tv/video/b.mp4");
});

test("nothing is requested that cannot be played in pieces", () => {
  assert.deepEqual(segments(playlist("video", { head: "" })), []);
  for (const tag of ["#EXT-X-GAP", "#EXT-X-KEY:METHOD=AES-128", "#EXT-X-BYTERANGE:1@0", '#EXT-X-DEFINE:IMPORT="a"']) {
    assert.deepEqual(segments(playlist("video", { before: { 110: tag } })), [], tag);
  }
  assert.deepEqual(segments({ url: "https://tv/", text: "<html>" }), []);
});
