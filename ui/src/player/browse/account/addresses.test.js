import assert from "node:assert/strict";
import { test } from "node:test";
import { fillURL, splitAddresses } from "./addresses.ts";

test("a name or a title cannot add to the shop's URL", () => {
  const template = "https://shop.example/{subscriber}?t={title}&again={subscriber}";
  assert.equal(
    fillURL(template, { subscriber: "a+b&c=$&#{title}", title: "live/fínal" }),
    "https://shop.example/a%2Bb%26c%3D%24%26%23%7Btitle%7D?t=live%2Ff%C3%ADnal&again=a%2Bb%26c%3D%24%26%23%7Btitle%7D",
  );
  assert.equal(fillURL(template, {}), "https://shop.example/?t=&again=");
  assert.equal(fillURL("javascript:alert(1)", {}), undefined);
});

test("only the addresses of a contact become links", () => {
  const f = (text, ...want) => {
    const parts = splitAddresses(text);
    assert.equal(parts.map((part) => part.text).join(""), text);
    assert.deepEqual(
      parts.flatMap((part) => part.href ?? []),
      want,
    );
  };
  f("Call 0800 123, <b>javascript:alert(1)</b>");
  f("Write to help@tv.example.com.", "mailto:help@tv.example.com");
  f("mailto:a?bcc=b@tv.example", "mailto:a%3Fbcc%3Db@tv.example");
  f("(https://tv.example/@help?a=1), or www.tv.example!", "https://tv.example/@help?a=1", "https://www.tv.example");
});
