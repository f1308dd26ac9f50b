// The arrows in the grid follow time, not distance: up and down keep the moment, and the window moves at its ends.

import { type Signal, useSignal } from "@preact/signals";
import { useLayoutEffect, useRef } from "preact/hooks";
import { focus } from "../../remote/focus.ts";
import { now } from "../../service/service.ts";
import { rightToLeft } from "../../texts/texts.ts";
import { useKeys } from "../shell/remote.ts";

/** The moment at which the focus stands, and its channel while the keys are in the grid. */
export interface Cursor {
  time: number;
  channel?: string;
  /** Moving all rows takes a television too long for one frame, so the row with the focus moves ahead of the others. */
  lead: Signal<{ channel?: string; from: number } | undefined>;
}

const step = 3600;
/** The milliseconds from the lead's frame until the other rows follow. */
const catchUp = 60;
const aDay = 86_400;

/** Returns the slot of a row that has a time, or else its last. */
export function slotAt(row: Element | null | undefined, time: number): HTMLElement | undefined {
  const slots = [...(row?.querySelectorAll<HTMLElement>("[data-to]") ?? [])];
  return slots.find((slot) => Number(slot.dataset.to) > time) ?? slots.pop();
}

/** Calls a function some milliseconds after the next frame has begun, and returns what cancels that. */
function afterFrame(run: () => void, milliseconds: number): () => void {
  let timer = 0;
  const frame = requestAnimationFrame(() => {
    timer = setTimeout(run, milliseconds);
  });
  return () => {
    cancelAnimationFrame(frame);
    clearTimeout(timer);
  };
}

export function useGridKeys(from: number, to: number, shift: (seconds: number) => void): Cursor {
  const lead: Cursor["lead"] = useSignal(undefined);
  const cursor = useRef<Cursor>({ time: now(), lead }).current;
  const cancelCatchUp = useRef(() => {});
  useLayoutEffect(() => () => cancelCatchUp.current(), []);
  // The focus enters at the first slot of a row, and goes on from there to the programme that is on.
  const isEntering = useRef(false);
  useLayoutEffect(() => {
    const enter = ({ target }: Event) => {
      const entered = isEntering.current && target instanceof HTMLElement && target.dataset.to;
      isEntering.current = false;
      if (!entered || now() < from || now() >= to) return;
      cursor.time = now();
      focus(slotAt(target.parentElement, cursor.time));
    };
    document.addEventListener("focusin", enter);
    return () => document.removeEventListener("focusin", enter);
  }, [from, to, cursor]);
  useKeys(
    (key, slot) => {
      cursor.channel = undefined;
      isEntering.current = key === "down" && !slot.dataset.to;
      if (!slot.dataset.to) return false;
      const [start, end] = [Number(slot.dataset.from), Number(slot.dataset.to)];
      if (cursor.time < start || cursor.time >= end) cursor.time = start;
      const ahead = (lead.peek()?.from ?? from) - from;
      const moveWindow = (seconds: number, time: number) => {
        Object.assign(cursor, { time, channel: slot.parentElement?.dataset.channel });
        lead.value = { channel: cursor.channel, from: from + ahead + seconds };
        cancelCatchUp.current();
        cancelCatchUp.current = afterFrame(() => {
          lead.value = undefined;
          shift(ahead + seconds);
        }, catchUp);
        return true;
      };
      switch (key) {
        case "up":
        case "down": {
          const row = slot.closest("[data-row]");
          const next = slotAt(key === "up" ? row?.previousElementSibling : row?.nextElementSibling, cursor.time);
          cursor.channel = next?.parentElement?.dataset.channel;
          focus(next);
          return !!next;
        }
        case rightToLeft ? "right" : "left":
          return !slot.previousElementSibling && moveWindow(-step, from + ahead - 1);
        case rightToLeft ? "left" : "right":
          return !slot.nextElementSibling && moveWindow(step, to + ahead);
        case "rewind":
          return moveWindow(-aDay, cursor.time - aDay);
        case "forward":
          return moveWindow(aDay, cursor.time + aDay);
        default:
          return false;
      }
    },
    { first: true },
  );
  return cursor;
}
