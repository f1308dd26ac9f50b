import assert from "node:assert/strict";
import { test } from "node:test";
import { Device } from "./device.ts";

/** Returns the controls of a device's clock and timer, and its delay. All are in milliseconds. */
function newDevice(t) {
  let now = 0;
  globalThis.document = { hidden: false };
  t.mock.method(performance, "now", () => now);
  const { mock } = t.mock.method(globalThis, "setInterval", () => 0);
  const device = new Device();
  const [tick] = mock.calls[0].arguments;
  return {
    block: (ms) => (now += ms),
    tickAfter(ms, times = 1) {
      for (let i = 0; i < times; i++) {
        now += ms;
        tick();
      }
    },
    delay: () => Math.round(1000 * device.delayWithin(2)),
  };
}

test("late ticks add up and are forgotten, and jitter does not count", (t) => {
  const { tickAfter, delay } = newDevice(t);
  tickAfter(300, 3);
  assert.equal(delay(), 600);
  tickAfter(104, 20);
  assert.equal(delay(), 0);
});

test("a long delay counts in full, both before and after the tick", (t) => {
  const { block, tickAfter, delay } = newDevice(t);
  block(5100);
  assert.equal(delay(), 5000);
  tickAfter(0);
  assert.equal(delay(), 5000);
});

test("a hidden page is not taken for a busy device", (t) => {
  const { tickAfter, delay } = newDevice(t);
  document.hidden = true;
  tickAfter(1000);
  document.hidden = false;
  tickAfter(1000);
  assert.equal(delay(), 0);
});
