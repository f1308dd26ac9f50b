import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";

process.env.TZ = "Asia/Tokyo";
const { inPageTerms, messageFields, withPageTerms } = await import("./terms.ts");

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
    "20190501T100000Z.ts is damaged",
    "show--follow-groups.mp4 is skipped",
    "http://a/--by-url?t=1,2027-05-25T19:00:00Z responds with 404",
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

test("messages change also by a channel's name, and in a list of titles", () => {
  const response = (text) => ({
    refused: { news: text },
    titles: [{ problem: text }],
    all: [{ titles: { help: "EOF" } }],
  });
  assert.deepEqual(withPageTerms(response("weir status")), response("“Overview”"));
});

// A form would save the page's words in the place of the operator's.
test("no text of a request has the name of a message", () => {
  const { paths, components } = JSON.parse(
    readFileSync(`${import.meta.dirname}/../../../../internal/protocol/api/openapi.json`),
  );
  const parts = new Set(Object.values(paths).flatMap((path) => Object.values(path).map((op) => op.requestBody)));
  const found = [];
  for (const part of parts) {
    if (!part || typeof part !== "object") continue;
    if (part.$ref) parts.add(components.schemas[part.$ref.split("/").pop()]);
    for (const inner of Object.values(part)) parts.add(inner);
    for (const [name, { type, items }] of Object.entries(part.properties ?? {})) {
      if (messageFields.test(name) && [type, items?.type].flat().includes("string")) found.push(name);
    }
  }
  assert.deepEqual(found, ["missing"]); // of TraceKnown, where it is a message
});
