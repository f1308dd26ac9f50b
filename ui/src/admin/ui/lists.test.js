import assert from "node:assert/strict";
import { test } from "node:test";
import { itemsIn, listText } from "./lists.ts";

test("a list keeps its items when one is appended to its text", () => {
  const items = ["Kids, Family", 'Dwayne "The Rock" Johnson', '"Weird Al" Yankovic', '"a", "b"', '12"', "[HD]"];
  assert.deepEqual(itemsIn(`${listText(items)}, Extra`), [...items, "Extra"]);
});

test("a quote that is not closed is text", () => {
  assert.deepEqual(itemsIn(' "News, Sport,, '), ['"News', "Sport"]);
});
