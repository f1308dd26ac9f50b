// Notes where the viewer stands on a channel: in a past programme, in an event, or behind live.

import { useEffect, useRef } from "preact/hooks";
import { keepsHistory, noteViewing, spendOn, viewingOf } from "../../memory/memory.ts";
import { isAtEnd, replayOf } from "../../memory/replays.ts";
import { sendSoon } from "../../memory/sync.ts";
import { Lifetime } from "../../playback/lifetime.ts";
import type { Playback } from "../../playback/playback.ts";
import { type Details, endpoint, get, type Programme } from "../../service/api.ts";
import { pageURL } from "../../service/link.ts";
import { now } from "../../service/service.ts";
import type { Timeshift } from "../timeshift.ts";
import type { Showing } from "./showing.ts";

/** Fewer seconds than these are not worth resuming, and make no channel a watched one. */
const glimpse = 5;
/** The time on a channel is counted in steps of so many seconds. */
const stay = 60;

/** A programme, or an event, whose end may be unknown. */
interface Span {
  start: number;
  end?: number;
}

const has = (span: Span | undefined, date: number) => span && date >= span.start && date <= (span.end ?? Infinity);

class PositionKeeper {
  readonly name: string;
  readonly playback: Playback;
  readonly shift?: Timeshift;
  readonly past?: Programme;
  entry: Details | undefined;
  /** The date of the last frame, which outlasts the end of the stream. */
  #seen = 0;
  #seenIn = "";
  /** What the history has of this playback: the channel's position, the date in a replay, and that replay. */
  #behind: number | undefined;
  #noted = 0;
  #span: Span | undefined;
  /** The earlier programme to which the viewer has gone on the time bar. */
  #earlier: Span | undefined;
  #askedFor = 0;

  constructor(name: string, playback: Playback, shift?: Timeshift, past?: Programme) {
    this.name = name;
    this.playback = playback;
    this.shift = shift;
    this.past = past;
  }

  look() {
    const { date, source } = this.playback;
    if (!date) return;
    this.#seen = date;
    this.#seenIn = source.url;
  }

  /** Whether the viewer has chosen to be behind live. A weak line is no choice, and nor is a phone that falls asleep. */
  get #isBehind() {
    const { shift, playback } = this;
    if (!shift?.oldest.peek() || !playback.source.url) return false;
    if (!playback.source.live) return true;
    return !shift.isLive && (!playback.wanted || !playback.late) && (!document.hidden || !!this.#behind);
  }

  /** Returns whether other devices need to know soon. */
  note({ leaving = false } = {}): boolean {
    const { name, shift, past, playback } = this;
    // A stream that has been stopped, as in an outage, has lost its date.
    const isStopped = !playback.date && playback.source.url === this.#seenIn;
    const behind = shift && this.#isBehind ? Math.floor(isStopped ? this.#seen : shift.date) : 0;
    const hadPosition = !!viewingOf({ kind: "live", name })?.position;
    if (!behind && (!this.#seen || (leaving && !hadPosition && this.#behind === undefined))) return false;
    // A device that stands paused must not overwrite what another has played since.
    const isOurs = viewingOf({ kind: "live", name })?.position === this.#behind;
    if (behind !== this.#behind || (leaving && behind && isOurs)) noteViewing({ kind: "live", name, position: behind });
    if (this.#behind === undefined) this.#dropLinkedStart();
    this.#behind = behind;

    const date = past && playback.video.ended ? past.end : behind || Math.floor(this.#seen);
    const span = this.#spanAt(date, !!behind);
    if (this.#span && this.#span.start !== span?.start && (span || !behind)) this.#finish(this.#span);
    if (shift && !behind && !span && this.entry?.now) this.#finish(this.entry.now);
    // All viewers at the live edge act at the same moments, so their devices note little and report in their own time.
    const isAtEdge = !past && !behind;
    if (span) this.#noteReplay(span, date, isAtEdge, leaving);
    return hadPosition || !isAtEdge;
  }

  /** An event counts at the live edge too, so that its replay continues where the viewer has left. */
  #spanAt(date: number, isBehind: boolean): Span | undefined {
    const { event, now: present } = this.entry ?? {};
    if (this.past || has(event, date)) return this.past ?? event;
    if (!isBehind) return undefined;
    const known = [present, this.#earlier].find((span) => has(span, date));
    if (!known && Math.abs(date - this.#askedFor) > 60) {
      this.#askedFor = date;
      get(endpoint("programme", { channel: this.name, at: date })).then(
        ({ programme }) => (this.#earlier = programme),
        () => {}, // Where the EPG has nothing, the channel's own position is all.
      );
    }
    return known;
  }

  #noteReplay(span: Span, date: number, isAtEdge: boolean, leaving: boolean) {
    const { start, end = Math.ceil(now()) } = span;
    const duration = end - start;
    const position = Math.min(date - start, duration);
    if (date === this.#noted || position < Math.min(glimpse, duration)) return;
    // Extra time may move the end of what is still on.
    const isOver = !!this.past || end < now();
    const finished = isOver && isAtEnd(position, duration);
    const replay = replayOf(this.name, start);
    // A viewer who stays to the end needs a note only if there is an earlier one to replace.
    const isNeeded = finished ? viewingOf(replay) : leaving;
    if (isAtEdge && !isNeeded) return;
    this.#noted = date;
    this.#span = span;
    noteViewing({ ...replay, position, duration, finished });
  }

  /** A programme that the viewer has left for live, or for another one on the time bar, is not to be continued. */
  #finish({ start }: Span) {
    const viewing = viewingOf(replayOf(this.name, start));
    if (viewing && !viewing.finished) noteViewing({ ...viewing, finished: true });
    this.#span = undefined;
  }

  /** Has a reload continue, and not return to the link's start. */
  #dropLinkedStart() {
    const { name, past, playback } = this;
    const isLinked = new URLSearchParams(location.search).has("start");
    if (isLinked && keepsHistory.peek() && !playback.lifetime.ended) {
      history.replaceState(history.state, "", pageURL({ kind: "live", name }, { start: past?.start }));
    }
  }
}

export function usePosition({ kind, name, entry, past, media }: Showing) {
  const { playback, timeshift } = media;
  const present = useRef<PositionKeeper>(null);
  // The properties are already those of the next title when a playback ends.
  const describe = () => {
    if (present.current && entry?.name === present.current.name) present.current.entry = entry;
  };
  describe();

  // biome-ignore lint/correctness/useExhaustiveDependencies: all else belongs to the playback.
  useEffect(() => {
    if (kind !== "live" || !playback || playback.lifetime.ended) return;
    const { video } = playback;
    const keeper = new PositionKeeper(name, playback, timeshift, past);
    const lifetime = new Lifetime();
    const report = () => keeper.note() && sendSoon();
    present.current = keeper;
    describe();
    keeper.look();
    lifetime.on(video, "timeupdate", () => keeper.look());
    lifetime.every(1000 * glimpse, () => keeper.note());
    lifetime.every(1000 * stay, () => video.paused || !playback.date || spendOn(name, stay));
    lifetime.on(document, "visibilitychange", () => keeper.note({ leaving: document.hidden }));
    lifetime.on(window, "pagehide", () => keeper.note({ leaving: true }));
    lifetime.on(video, "pause", report);
    lifetime.on(video, "seeked", () => video.paused && report());
    lifetime.atEnd(() => keeper.note({ leaving: true }) && sendSoon());
    playback.lifetime.atEnd(lifetime.end);
    return lifetime.end;
  }, [playback]);
}
