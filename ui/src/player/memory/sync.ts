// Keeps the device's copy of a profile and the server's alike. There is no queue: the device sends whatever its copy
// has that the server's lacks, so a change survives a closed page, a dead origin and an edge that has lost its batch.

import { apiRoot } from "../service/api.ts";
import { account, edgeURL } from "../service/link.ts";
import { isTransient, problemOf, request, waitAfter } from "../service/problem.ts";
import { copy, profile, store } from "./copy.ts";
import { batch, type Memory, merge, news, notAfter } from "./merge.ts";

/** A device that plays reports so often, in seconds. */
const reportEvery = 300;
/** A failed request is repeated after about so many seconds at first. */
const firstPause = 5;
/** The server allows for a clock that is so many milliseconds ahead. */
const tolerance = 5000;
/** A video waits at most so many milliseconds for the position that another device may have. */
const patience = 2000;
/** For so many milliseconds after a read, no other device has played on far enough to matter. */
const freshFor = 5000;

/** What the server has, as far as the device knows. */
let theirs: Memory = copy.value.sent ? copy.value : {};
let mustRead = true;
let reading: Promise<unknown> | undefined;
let readAt = 0;
let started = false;
let pause = firstPause;
let timer = 0;

/** Whether a former skew has put the copy's times into the future. */
const wasAhead = (skew: number) => skew > (copy.value.skew ?? 0) + tolerance;

/** Sends a request for the memory, and sets the copy's clock by the response. */
async function call(init: RequestInit): Promise<Memory> {
  const response = await request(edgeURL(`${apiRoot}profiles/${encodeURIComponent(profile)}/memory`), init);
  const { now, ...memory } = await response.json();
  const { skew = 0 } = copy.value;
  store({ skew: now - Date.now() });
  if (wasAhead(skew)) store(notAfter(copy.value, now, Date.now() + skew - now));
  return memory;
}

async function read() {
  readAt = Date.now();
  theirs = await call({ cache: "no-store" });
  mustRead = false;
  store({ ...merge(copy.value, theirs), readAt });
}

/** Resolves when the server has responded, has failed, or takes too long. */
export const copyIsRecent = () => Promise.race([reading, new Promise((done) => setTimeout(done, patience))]);

function refresh() {
  mustRead = true;
  sync();
}

/** Is copyIsRecent for a position that is about to be played from. Another device may have moved it since the last read. */
export function readAgain() {
  if (Math.abs(Date.now() - readAt) > freshFor) refresh();
  return copyIsRecent();
}

async function send() {
  const changes = news(copy.value, theirs);
  if (!changes || !started) return;
  const { skew = 0 } = copy.value;
  await call({ method: "POST", body: JSON.stringify(changes), keepalive: true });
  if (wasAhead(skew)) return sendSoon(); // The changes have other times now.
  theirs = merge(theirs, changes);
  const isFull = changes.history?.length === batch || changes.favourites?.length === batch;
  if (isFull) sendSoon();
}

function failed(error: unknown) {
  // A refusal, such as that of a service without profiles, would be the same in a moment.
  if (!isTransient(problemOf(error))) return;
  schedule(waitAfter(error) + pause * (0.5 + Math.random()));
  pause = Math.min(2 * pause, reportEvery);
}

async function sync() {
  if (!started) return;
  schedule(reportEvery);
  if (mustRead) reading = read().catch(failed);
  await reading;
  await send().catch(failed); // An edge takes changes even while it cannot read.
  if (news(copy.value, theirs)) return;
  store({ sent: true });
  if (!mustRead) pause = firstPause;
}

function schedule(seconds: number) {
  clearTimeout(timer);
  timer = setTimeout(sync, 1000 * seconds);
}

/** Sends the changes in a moment, together with those that follow at once. */
export function sendSoon() {
  if (started) schedule(0.5);
}

/** Sends no more requests. The device keeps its copy. */
export function stopSync() {
  started = false;
}

/** Starts to synchronise, if a subscriber has logged in. */
export function startSync(showsChannel: boolean) {
  if (!account || started) return;
  started = true;
  // Viewers reload a channel again and again while its match is late.
  const isRecent = copy.value.sent && Math.abs(Date.now() - (copy.value.readAt ?? 0)) < 60_000;
  mustRead = !(showsChannel && isRecent && performance.navigation?.type === 1);
  if (!mustRead) readAt = copy.value.readAt ?? 0;
  const leave = () => send().catch(failed);
  // These run after the player's listener on the document, which notes the last position.
  addEventListener("visibilitychange", () => (document.hidden ? leave() : refresh()));
  addEventListener("pagehide", leave);
  addEventListener("online", sync); // All viewers are back at once after an outage, and their copies will do.
  // A television's page stays visible while the viewer watches elsewhere.
  for (const type of ["keydown", "pointerdown"]) {
    addEventListener(type, () => Date.now() - readAt > 1000 * reportEvery && refresh(), true);
  }
  sync();
}
