import assert from "node:assert/strict";
import { test } from "node:test";

process.env.TZ = "Asia/Tokyo";
const { inPageTerms, withPageTerms } = await import("./terms.ts");

test("a message names controls and local times", () => {
  for (const [message, want] of [
    ["2027-05-25T19:00:00Z is over", "26 May 2027, 04:00 is over"],
    ["it expires on 2027-05-25 19:00 UTC.", "it expires on 26 May 2027, 04:00."],
    ["its DVR begins at 20270525T190000Z", "its DVR begins at 26 May 2027, 04:00"],
    [
      "it was ended: weir channel resume news continues it",
      "it was ended: “Resume” in the channel's view continues it",
    ],
    ["else run weir store adopt against this origin", "else use “Adopt…” under “Machines” on this origin"],
    ["weir source show lists its moves", "“Partner lists” lists its moves"],
    ["name a directory in store.dir (--data DIR), or set 0s", "name a directory in store.dir, or set 0s"],
    [
      'Get "http://a/b": dial tcp 10.0.0.1:80: connect: connection refused',
      "http://a/b: 10.0.0.1:80: connection refused",
    ],
  ]) {
    assert.equal(inPageTerms(message), want);
  }
});

test("quotations, examples, URLs and commands without a control stay", () => {
  for (const message of [
    'programme "weir status at 2027-05-25T19:00:00Z" is too long',
    "it must be a time such as 2027-01-31T23:00:00Z",
    "/live/news/20270525T190000Z/index.m3u8?from=2027-05-25T19:00:00Z",
    "use the link that weir login prints",
    "run weir channel remove --force",
  ]) {
    assert.equal(inPageTerms(message), message);
  }
});

test("only the messages of a response change", () => {
  const own = {
    title: "weir status",
    note: "weir status",
    start: "2027-05-25T19:00:00Z",
    headers: { text: "weir status" },
  };
  const response = { all: [{ ...structuredClone(own), warnings: ["weir status"], origin_error: "weir status" }] };
  assert.deepEqual(withPageTerms(response), {
    all: [{ ...own, warnings: ["“Overview”"], origin_error: "“Overview”" }],
  });
});
