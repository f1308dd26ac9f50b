import assert from "node:assert/strict";
import { test } from "node:test";
import { Pauses } from "./growing.ts";

function box(size) {
  const bytes = new Uint8Array(size);
  new DataView(bytes.buffer).setUint32(0, size);
  return bytes;
}

const part = Uint8Array.from([...box(100), ...box(70_000)]);

test("a fast line only waits for the encoder", () => {
  const pauses = new Pauses(0);
  pauses.received(part, 500);
  pauses.received(part, 1000);
  assert.equal(pauses.take(1200), 1200);
  assert.equal(pauses.take(1300), 100);
});

test("the time in which a part arrives is the line's, wherever the reads end", () => {
  for (const cut of [1, 3, 4, 99, 102, 104, 16_384, part.length - 1]) {
    const pauses = new Pauses(0);
    for (const start of [500, 1000]) {
      pauses.received(part.subarray(0, cut), start);
      pauses.received(part.subarray(cut), start + 400);
    }
    assert.equal(pauses.take(1400), 600, `cut at ${cut}`);
  }
});

test("a line that is slower than the stream has no pauses", () => {
  const pauses = new Pauses(0);
  const stream = Uint8Array.from([...part, ...part]);
  for (let at = 0; at < stream.length; at += 16_384) pauses.received(stream.subarray(at, at + 16_384), at / 100);
  assert.equal(pauses.take(1310.72), 0);
});
