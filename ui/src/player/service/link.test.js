import assert from "node:assert/strict";
import { test } from "node:test";

/** Opens a link on a device that keeps an account, and returns the link in use and the one that it keeps. */
async function open(code, kept) {
  const storage = new Map();
  const localStorage = { getItem: (key) => storage.get(key) ?? JSON.stringify(kept), setItem: storage.set.bind(storage) };
  Object.defineProperty(globalThis, "localStorage", { value: localStorage, configurable: true });
  globalThis.document = { documentElement: { dataset: {} } };
  globalThis.location = { hash: `#link=${code}`, search: "", pathname: "/play/" };
  globalThis.history = { replaceState() {} };
  const { account, keptAccount } = await import(`./link.ts?${code}`);
  return [account.link, keptAccount().link];
}

test("the subscriber's link does not leave a child's profile", async () => {
  const kept = { name: "ann", link: "/s/child", household: { child: true } };
  assert.deepEqual(await open("parent", kept), ["/s/child", "/s/child"]);
});

test("a link replaces an adult's login", async () => {
  assert.deepEqual(await open("bob", { name: "ann", link: "/s/ann" }), ["/s/bob", "/s/bob"]);
});
