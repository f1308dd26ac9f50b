import assert from "node:assert/strict";
import test from "node:test";
import { TrackIDs } from "./trackids.ts";

const word = (n) => [n >>> 24, (n >> 16) & 255, (n >> 8) & 255, n & 255];
const box = (type, ...parts) => [...word(8 + parts.flat().length), ...Buffer.from(type), ...parts.flat()];
const zeros = (n) => Array(n).fill(0);
const tkhd = (id, version) => box("tkhd", [version, 0, 0, 3], zeros(version ? 16 : 8), word(id), zeros(68));

function init(ids, version = 0) {
  const traks = ids.map((id) => box("trak", tkhd(id, version)));
  const trexes = ids.map((id) => box("trex", zeros(4), word(id), zeros(16)));
  return Uint8Array.from([...box("ftyp"), ...box("moov", ...traks, box("mvex", ...trexes))]);
}

/** Its media look like a header of track 2, which they must go on doing. */
function segment(...ids) {
  const tfhd = (id) => box("tfhd", zeros(4), word(id));
  return Uint8Array.from(ids.flatMap((id) => [...box("moof", box("traf", tfhd(id))), ...box("mdat", tfhd(2))]));
}

test("another rendition gets the IDs of the first, and the engine's bytes stay as they are", () => {
  for (const version of [0, 1]) {
    const ids = new TrackIDs();
    ids.renumber(init([1], version));
    const other = init([2], version);
    assert.deepEqual(ids.renumber(other), init([1], version));
    assert.deepEqual(other, init([2], version));
    assert.deepEqual(ids.renumber(segment(2, 2)), segment(1, 1));
    assert.deepEqual(ids.renumber(Uint8Array.from([9, ...segment(2)]).subarray(1)), segment(1));
  }
});

test("video and audio in one buffer are renumbered by their order", () => {
  const ids = new TrackIDs();
  ids.renumber(init([1, 2]));
  assert.deepEqual(ids.renumber(init([2, 3])), init([1, 2]));
  assert.deepEqual(ids.renumber(segment(3, 2)), segment(2, 1));
});

test("what has the first IDs is not copied, and what is no MP4 does not change", () => {
  const ids = new TrackIDs();
  for (const bytes of [segment(4), init([4]), segment(4)]) assert.equal(ids.renumber(bytes), bytes);
  ids.renumber(init([5]));
  for (const bytes of [new Uint8Array(40), new Uint8Array(40).fill(255), segment(5).slice(0, 30), new Uint8Array()]) {
    assert.deepEqual(ids.renumber(bytes), bytes);
  }
});
