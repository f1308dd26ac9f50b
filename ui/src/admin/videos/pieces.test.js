import assert from "node:assert/strict";
import { test } from "node:test";
import { Pieces } from "./pieces.ts";

const MiB = 1 << 20;

/** Uploads a file through a proxy with a limit, and returns the requests and the bytes that were sent in vain. */
function upload(size, limit, pieces = new Pieces()) {
  const cost = { requests: 0, wasted: 0 };
  for (let left = size; left > 0; cost.requests++) {
    const bytes = Math.min(left, pieces.size);
    if (bytes <= limit) {
      pieces.arrived(bytes);
      left -= bytes;
    } else if (pieces.refused(bytes)) cost.wasted += bytes;
    else return "given up";
  }
  return cost;
}

test("without a limit, the pieces soon have 64 MiB", () => {
  assert.deepEqual(upload(1023 * MiB, Infinity), { requests: 21, wasted: 0 });
});

test("a limit costs one piece", () => {
  assert.deepEqual(upload(100 * MiB, MiB), { requests: 101, wasted: 2 * MiB });
  assert.equal(upload(1000 * MiB, 10_000_000).wasted, 16 * MiB);
});

test("a small limit is found, and a tiny one is reported", () => {
  assert.equal(upload(MiB, 100_000).requests, 4 + 16);
  assert.equal(upload(MiB, 1000), "given up");
});

test("the pieces grow again after a broken connection", () => {
  const pieces = new Pieces();
  for (let i = 0; i < 20; i++) pieces.failed(pieces.size);
  upload(1000 * MiB, Infinity, pieces);
  assert.equal(pieces.size, 64 * MiB);
});
