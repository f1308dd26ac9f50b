// The arrows in the grid follow time, not distance: up and down keep the moment, and the window moves at its ends.

import { useRef } from "preact/hooks";
import { focus } from "../../remote/focus.ts";
import { now } from "../../service.ts";
import { rightToLeft } from "../../texts/texts.ts";
import { useKeys } from "../shell/remote.ts";

/** The moment at which the focus stands, and its channel while the keys are in the grid. */
export interface Cursor {
  time: number;
  channel?: string;
}

const step = 3600;
const aDay = 86_400;

/** Returns the slot of a row that has a time, or else its last. */
export function slotAt(row: Element | null | undefined, time: number): HTMLElement | undefined {
  const slots = [...(row?.querySelectorAll<HTMLElement>("[data-to]") ?? [])];
  return slots.find((slot) => Number(slot.dataset.to) > time) ?? slots.pop();
}

export function useGridKeys(from: number, to: number, shift: (seconds: number) => void): Cursor {
  const cursor = useRef<Cursor>({ time: now() }).current;
  useKeys(
    (key, slot) => {
      cursor.channel = undefined;
      if (!slot.dataset.to) return false;
      const [start, end] = [Number(slot.dataset.from), Number(slot.dataset.to)];
      if (cursor.time < start || cursor.time >= end) cursor.time = start;
      const moveWindow = (seconds: number, time: number) => {
        Object.assign(cursor, { time, channel: slot.parentElement?.dataset.channel });
        shift(seconds);
        return true;
      };
      switch (key) {
        case "up":
        case "down": {
          const row = slot.closest("[data-row]");
          const next = slotAt(key === "up" ? row?.previousElementSibling : row?.nextElementSibling, cursor.time);
          focus(next);
          return !!next;
        }
        case rightToLeft ? "right" : "left":
          return !slot.previousElementSibling && moveWindow(-step, from - 1);
        case rightToLeft ? "left" : "right":
          return !slot.nextElementSibling && moveWindow(step, to);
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
