import assert from "node:assert/strict";
import { test } from "node:test";
import { Policy } from "./latency.ts";

const withParts = { holdBack: 1, segment: 2, part: 1 / 3, window: 30 };
const tick = 0.25;

/** A viewer whose line loads `rate` seconds of media in a second, from a playlist that grows unless it is `paused`. */
class Viewer {
  now = 0;
  stalls = 0;
  speeds = new Set();
  changes = 0;
  leftParts = false;
  #stalled = false;

  constructor({ offer = withParts, reserve = 0, weak = false, preference = "auto" } = {}) {
    this.offer = offer;
    this.policy = Object.assign(new Policy(0, reserve, weak), { preference });
    this.distance = this.buffer = this.policy.target(offer);
    this.policy.plan(offer, this.distance, this.buffer);
  }

  watch(seconds, { rate = 10, weak = false, paused = false, busy = 0 } = {}) {
    const { policy, offer } = this;
    for (let elapsed = tick; elapsed <= seconds; elapsed += tick) {
      const { speed } = policy;
      const played = Math.min(this.buffer, tick * speed);
      const stalled = played < tick * speed;
      if (stalled && !this.#stalled) {
        this.stalls++;
        policy.stalled();
      }
      this.#stalled = stalled;
      this.now += tick;
      this.distance += (paused ? 0 : tick) - played;
      this.buffer = Math.min(this.buffer - played + rate * tick, this.distance);
      const { now, distance, buffer } = this;
      policy.observe(offer, { now, distance, buffer, age: paused ? elapsed : 0, weak, busy });
      this.leftParts ||= !policy.parts;
      this.speeds.add(policy.speed);
      if (policy.speed !== speed) this.changes++;
    }
    return this;
  }
}

const near = (got, want, by = 0.3) => assert.ok(Math.abs(got - want) <= by, `${got} is not ${want} ± ${by}`);

test("on a good line the viewer stays at the hold-back, at normal speed", () => {
  const viewer = new Viewer().watch(600);
  near(viewer.distance, 1, 0);
  assert.deepEqual([...viewer.speeds], [1]);
  assert.ok(viewer.policy.parts);
});

test("a weak line starts with a buffer that outlasts a dip, in whole segments", () => {
  const weak = { rate: 1.5, weak: true };
  const viewer = new Viewer({ weak: true }).watch(20, weak);
  assert.ok(!viewer.policy.parts);
  viewer.watch(7, { rate: 0, weak: true });
  assert.ok(viewer.policy.filling);
  viewer.watch(60, weak);
  assert.ok(!viewer.policy.filling);
  assert.equal(viewer.stalls, 0);
});

test("a playlist that does not arrive is no reason to load parts", () => {
  const { policy } = new Viewer({ weak: true });
  policy.observe(withParts, { now: 7, distance: 3, buffer: 2, age: 7, weak: true, busy: 0 });
  assert.ok(!policy.parts);
});

test("a line that turns weak gains a buffer without a stall", () => {
  const viewer = new Viewer().watch(10).watch(150, { rate: 1.5, weak: true });
  near(viewer.distance, 10);
  assert.equal(viewer.stalls, 0);
  assert.equal(viewer.changes, 2);
});

test("one slow download has no lasting effect", () => {
  const viewer = new Viewer().watch(10).watch(1, { weak: true }).watch(5);
  near(viewer.distance, 1);
});

test("the buffer that a stall has won is kept, so the same dip does not stall again", () => {
  const viewer = new Viewer().watch(10);
  for (let i = 0; i < 10; i++) viewer.watch(3, { rate: 0 }).watch(25);
  assert.equal(viewer.stalls, 1);
});

test("dips that come back after the player's patience make it more patient", () => {
  const viewer = new Viewer().watch(10);
  for (let i = 0; i < 20; i++) viewer.watch(3, { rate: 0 }).watch(150);
  assert.ok(viewer.stalls <= 4, `${viewer.stalls} stalls`);
});

test("after a long outage, shorter dips still keep the reserve", () => {
  const viewer = new Viewer().watch(10).watch(20, { rate: 0 }).watch(10);
  for (let i = 0; i < 10; i++) {
    viewer.watch(8, { rate: 0 }).watch(12);
    assert.equal(viewer.policy.target(withParts), 15);
  }
});

test("the viewer returns to live gently once the line has been good for a while", () => {
  const viewer = new Viewer({ weak: true }).watch(60, { rate: 1.5, weak: true });
  near(viewer.watch(25).distance, 10, 0);
  near(viewer.watch(60).distance, 7.3);
  near(viewer.watch(140).distance, 1);
  assert.deepEqual([...viewer.speeds], [1, 1.05]);
  assert.ok(viewer.policy.parts);
  assert.equal(viewer.stalls, 0);
});

test("a slow start is caught up with parts, and a long pause with whole segments", () => {
  const behind = (distance) => Object.assign(new Viewer(), { distance, buffer: distance });
  const viewer = behind(6).watch(120);
  assert.ok(!viewer.leftParts);
  near(viewer.distance, 1);
  assert.ok(behind(20).watch(1).leftParts);
  assert.ok(!behind(20).watch(1, { busy: 3 }).watch(60).leftParts);
});

test("a device that is busy now and then is not taken for a dip", () => {
  const viewer = new Viewer().watch(10);
  for (let i = 0; i < 5; i++) {
    viewer.watch(6, { rate: 0, busy: 6 }).watch(10, { rate: 2 });
    assert.equal(viewer.policy.reserve, 0);
    near(viewer.watch(150).distance, 1);
  }
  assert.ok(!viewer.leftParts);
});

test("a busy device hides neither a weak connection nor a dip", () => {
  assert.ok(new Viewer().watch(150, { rate: 1.5, weak: true, busy: 2 }).leftParts);
  const viewer = new Viewer().watch(10).watch(6, { rate: 0, busy: 6 }).watch(150);
  viewer.watch(6, { rate: 0, busy: 1 }).watch(5, { busy: 1 });
  assert.ok(viewer.leftParts);
  assert.ok(viewer.policy.reserve > 6);
});

test("a device that keeps stalling gets a buffer", () => {
  const viewer = new Viewer().watch(10);
  for (let i = 0; i < 30; i++) viewer.watch(3, { rate: 0, busy: 3 }).watch(25);
  assert.equal(viewer.stalls, 3);
});

test("an encoder that pauses is not taken for a dip", () => {
  const viewer = new Viewer().watch(10).watch(20, { paused: true }).watch(1);
  assert.equal(viewer.policy.target(withParts), 1);
});

test("a gap that the player has crossed is not taken for a dip", () => {
  const { policy } = new Viewer().watch(10);
  policy.observe(withParts, { now: 11, distance: 20, buffer: 0, age: 0, weak: false, busy: 0 });
  policy.sought();
  policy.observe(withParts, { now: 12, distance: 1, buffer: 1, age: 0, weak: false, busy: 0 });
  assert.equal(policy.target(withParts), 1);
});

test("the next channel starts with the reserve of the last", () => {
  const { reserve } = new Viewer().watch(10).watch(3, { rate: 0 }).watch(5).policy;
  assert.equal(new Viewer({ reserve }).watch(5).watch(3, { rate: 0 }).stalls, 0);
});

test("a viewer's choice holds on any line", () => {
  near(new Viewer({ preference: "steady" }).watch(600).distance, 10, 0);
  const lowest = new Viewer({ preference: "lowest", weak: true }).watch(3, { rate: 0, weak: true });
  near(lowest.watch(30, { weak: true }).distance, 1);
});

test("the target is one that the playlist allows", () => {
  const policy = new Policy(0, 0, true);
  assert.equal(policy.target({ ...withParts, window: 6 }), 3);
  assert.equal(policy.target({ ...withParts, window: 2 }), 1);
  assert.equal(policy.target({ holdBack: 18, segment: 6, part: 0, window: 36 }), 18);
  assert.equal(policy.target({ holdBack: 1, segment: 6, part: 1 / 3, window: 36 }), 18);
});

test("an interrupted viewer misses only what the playlist has lost, unless they were long away", () => {
  const policy = new Policy(0, 0, false);
  assert.equal(policy.landing(withParts, 22), 22);
  assert.equal(policy.landing(withParts, 35), 27);
  policy.observe(withParts, { now: 1, distance: 1, buffer: 1, age: 0, weak: false, busy: 0 });
  policy.observe(withParts, { now: 3600, distance: 3600, buffer: 0, age: 0, weak: false, busy: 0 });
  assert.equal(policy.landing(withParts, 3600), 1);
});

test("on any line the speed stays unobtrusive, and the distance inside the playlist", () => {
  let seed = 1;
  const random = () => {
    seed = (seed * 48271) % 2147483647;
    return seed / 2147483647;
  };
  for (let run = 0; run < 50; run++) {
    const viewer = new Viewer({ weak: random() < 0.5 });
    for (let i = 0; i < 60; i++) {
      viewer.watch(4 * random(), { rate: random() }).watch(10 + 30 * random(), { rate: 2, weak: random() < 0.3 });
      assert.ok(viewer.distance < 27, `run ${run}: ${viewer.distance} s behind`);
    }
    for (const speed of viewer.speeds) near(speed, 1, 0.11);
    near(viewer.watch(900).distance, 1);
  }
});

test("a device that keeps its speed does so through dips and on a weak line, where others change it", () => {
  const speedsOf = (keepsSpeed, preference) => {
    const viewer = new Viewer({ preference });
    viewer.policy.keepsSpeed = keepsSpeed;
    viewer.watch(10);
    viewer.watch(3, { rate: 0 });
    viewer.watch(60, { weak: true });
    viewer.watch(300);
    return [...viewer.speeds].filter((speed) => speed !== 1);
  };
  for (const preference of ["auto", "lowest"]) {
    assert.notDeepEqual(speedsOf(false, preference), []);
    assert.deepEqual(speedsOf(true, preference), []);
  }
});
