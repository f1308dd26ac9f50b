import assert from "node:assert/strict";
import { test } from "node:test";
import { request, waitAfter } from "./problem.ts";
import { jittered } from "./retry.ts";

test("requests that have failed together are repeated over as many seconds as they wait", (t) => {
  const random = t.mock.method(Math, "random");
  const pauses = [0, 0.5, 1].map((value) => {
    random.mock.mockImplementation(() => value);
    return jittered(5);
  });
  assert.deepEqual(pauses, [2.5, 5, 7.5]);
});

test("a request that gets a 429 is not repeated before its Retry-After", async (t) => {
  globalThis.document = { documentElement: { dataset: {} } };
  t.mock.method(globalThis, "setTimeout", () => 0); // The deadline of the request would keep Node running.
  t.mock.method(Math, "random", () => 0);
  t.mock.method(globalThis, "fetch", async () => new Response("", { status: 429, headers: { "Retry-After": "30" } }));
  assert.equal(await request("/catalog/viewer/v1/home").catch(waitAfter), 30);
});
