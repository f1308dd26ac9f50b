import assert from "node:assert/strict";
import { test } from "node:test";
import { continuing } from "./pieces.ts";

const segment = "0123456789";
const bufferOf = (text) => new TextEncoder().encode(text).buffer;

/** Returns a response with a text, after which it ends or breaks. */
function responseOf(text, status, breaks = false) {
  const pulls = [(c) => c.enqueue(new Uint8Array(bufferOf(text))), (c) => (breaks ? c.error() : c.close())];
  return new Response(new ReadableStream({ pull: (c) => pulls.shift()(c) }), { status });
}

/** Loads the segment, of which four bytes were requested ahead. Returns what hls.js gets, and the further requests. */
function load(response, { obeysRange = true, streams = true } = {}) {
  const requests = [];
  class Base {
    stats = {};
    load({ headers }, _, { onProgress, onSuccess }) {
      requests.push(headers?.Range ?? "whole");
      const from = obeysRange ? Number(/\d+/.exec(headers?.Range) ?? 0) : 0;
      const body = segment.slice(from);
      for (const part of body.match(/.{1,3}/g)) onProgress?.({}, {}, bufferOf(part), { status: from ? 206 : 200 });
      onSuccess({ data: bufferOf(onProgress ? "" : body) });
    }
  }
  const Loader = continuing(Base, () => ({ bytes: 4, response: Promise.resolve(response) }));
  return new Promise((resolve) => {
    let got = "";
    const add = (data) => (got += new TextDecoder().decode(data));
    const onProgress = streams ? (_stats, _context, data) => add(data) : undefined;
    const onSuccess = ({ data }) => resolve([add(data), ...requests]);
    new Loader().load({ url: "1.m4s" }, { highWaterMark: 1 }, { onProgress, onSuccess });
  });
}

test("only the rest of a segment is requested", async () => {
  assert.deepEqual(await load(responseOf("0123", 206)), [segment, "bytes=4-"]);
});

test("a piece that breaks is continued where it ends", async () => {
  assert.deepEqual(await load(responseOf("01", 206, true)), [segment, "bytes=2-"]);
  assert.deepEqual(await load(undefined), [segment, "whole"]);
});

test("hls.js gets each byte once from a cache that ignores ranges", async () => {
  assert.deepEqual(await load(responseOf(segment, 200)), [segment]);
  assert.deepEqual(await load(responseOf("0123", 206), { obeysRange: false }), [segment, "bytes=4-"]);
});

test("a segment that is shorter than the piece is complete", async () => {
  assert.deepEqual(await load(responseOf("012", 206)), ["012"]);
});

test("a segment that hls.js wants whole is loaded whole", async () => {
  assert.deepEqual(await load(responseOf("0123", 206), { streams: false }), [segment, "whole"]);
});
