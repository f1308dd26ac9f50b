import assert from "node:assert/strict";
import { test } from "node:test";

test("the subscriber's link does not leave a child's profile", async () => {
  let kept = JSON.stringify({ name: "ann", link: "/s/child", household: { child: true } });
  const setItem = (key, value) => {
    if (key.startsWith("weir-account")) kept = value;
  };
  Object.defineProperty(globalThis, "localStorage", { value: { getItem: () => kept, setItem } });
  globalThis.document = { documentElement: { dataset: {} } };
  globalThis.location = { hash: "#link=parent", search: "", pathname: "/play/" };
  globalThis.history = { replaceState() {} };
  const { account, keptAccount } = await import("./link.ts");
  assert.deepEqual([account.link, keptAccount().link], ["/s/child", "/s/child"]);
});
