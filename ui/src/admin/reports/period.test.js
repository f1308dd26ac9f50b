import assert from "node:assert/strict";
import { test } from "node:test";
import { choiceOf, queryOf, timesOf } from "./period.ts";

process.env.TZ = "Europe/Berlin";

test("yesterday is the operator's, also after a day of 23 hours", () => {
  const shortlyAfterMidnight = Date.parse("2027-03-28T22:30Z");
  assert.deepEqual(queryOf({ period: "yesterday" }, shortlyAfterMidnight), { from: "2027-03-28", to: "2027-03-28" });
});

test("the last days begin at the present hour of the clock, so the query stays the same for an hour", () => {
  for (const now of ["2027-03-30T08:00Z", "2027-03-30T08:59Z"]) {
    assert.deepEqual(queryOf({ period: "7d" }, Date.parse(now)), { from: "2027-03-23T10:00" });
    assert.deepEqual(queryOf({ period: "365d" }, Date.parse(now)), { from: "2026-03-30T10:00" });
  }
});

test("a URL with several periods asks for one, and one with an unknown period for the default", () => {
  assert.deepEqual(queryOf({ period: "7d", from: "2027-01-01T10:00", event: "true" }, 0), { event: true });
  assert.deepEqual(queryOf({ period: "7d", programme: "2027-01-01T10:00Z" }, 0), { programme: "2027-01-01T10:00Z" });
  assert.equal(choiceOf({ period: "7d", to: "2027-01-01T10:00" }), "custom");
  for (const period of ["soon", "constructor", "9e99d"]) assert.deepEqual(queryOf({ period }, 0), {});
});

test("a report's times fill the fields in the operator's zone", () => {
  const report = { from: "2027-01-07T19:45:00Z", to: "2027-01-07T23:30:00Z" };
  assert.deepEqual(timesOf(report), { from: "2027-01-07T20:45", to: "2027-01-08T00:30" });
});
