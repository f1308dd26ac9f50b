// Makes titles of the past programmes and events that the history has, so that cards and lists show them like videos.

import { inBody } from "../../memory/inbody.ts";
import { placeOn, viewingOf } from "../../memory/memory.ts";
import { replayOf } from "../../memory/replays.ts";
import { type Entry, endpoint, get, type Programme } from "../../service/api.ts";
import { pageURL } from "../../service/link.ts";
import { problemOf } from "../../service/problem.ts";
import { now } from "../../service/service.ts";

export interface Replay extends Entry {
  replay: { channel: Entry; start: number; url: string };
}

/** Programmes that are over, by their replay's name. They change no more. */
const settled = new Map<string, Programme>();

async function programmeAt(channel: string, at: number): Promise<Programme | undefined> {
  const { name } = replayOf(channel, at);
  if (settled.has(name)) return settled.get(name);
  try {
    const { programme } = await get(inBody(endpoint("programme", { channel, at })));
    if (programme.end < now() && programme.url) settled.set(name, programme);
    return programme;
  } catch (error) {
    if (problemOf(error) !== "unknown") throw error;
    return undefined; // The EPG has nothing there.
  }
}

/** Returns undefined if it cannot be played. One that is still on counts only while the viewer is behind live in it. */
export async function replayOn(channel: Entry, start: number): Promise<Replay | undefined> {
  const item = replayOf(channel.name, start);
  const viewing = viewingOf(item);
  if (!viewing || now() - start >= (channel.catchup ?? 0)) return undefined;
  const programme = await programmeAt(channel.name, start);
  const event = channel.event?.start === start ? channel.event : undefined;
  const end = (event ?? programme)?.end ?? (event ? now() : start + viewing.duration);
  const isOn = event ? event.state === "live" : end > now();
  const plays = event ? event.state === "replay" : !programme || programme.url;
  if (programme?.locked || !(isOn ? placeOn(channel.name, now()) >= start : plays)) return undefined;
  return {
    ...channel,
    ...item,
    now: undefined,
    next: undefined,
    event: undefined,
    number: undefined,
    title: programme?.title || channel.title,
    subtitle: programme?.subtitle,
    backdrop: programme?.image ?? channel.backdrop,
    description: programme?.description,
    adult: channel.adult || programme?.adult,
    duration: end - start,
    replay: {
      channel,
      start,
      url: pageURL({ kind: "live", name: channel.name }, { start: isOn || event ? undefined : start }),
    },
  };
}
