import assert from "node:assert/strict";
import { test } from "node:test";
import { proves, recall, usable } from "./remembered.ts";

globalThis.location = new URL("https://tv.example.com/play/");
const edge = { url: "https://e2.example.com:8443", check: "/weir-edge?challenge=01", proof: "ab" };

test("only well-formed edges are remembered", () => {
  const f = (change, want) => assert.equal(usable([{ ...edge, ...change }]).length, want, JSON.stringify(change));
  f({}, 1);
  f({ url: "https://[2001:db8::1]" }, 1);
  f({ url: "http://e2.example.com" }, 0);
  f({ url: "https://tv.example.com" }, 0);
  f({ url: "https://e2.example.com@other.example" }, 0);
  f({ check: ".other.example/" }, 0);
  f({ proof: "" }, 0);
  assert.equal(usable(Array(9).fill(edge)).length, 4);
});

test("damaged storage has no edges", () => {
  for (const text of [null, "{", "null", '{"edges":7}', '{"edges":[null,1]}']) {
    Object.defineProperty(globalThis, "localStorage", { value: { getItem: () => text }, configurable: true });
    assert.deepEqual(recall("").edges, []);
  }
});

test("only the whole proof counts", async () => {
  const f = async (status, body, want) => {
    globalThis.fetch = async () => new Response(body, { status });
    assert.equal(await proves(edge), want, body);
  };
  await f(200, "ab\n", true);
  await f(200, "abc", false);
  await f(200, "", false);
  await f(404, "ab", false);
});
