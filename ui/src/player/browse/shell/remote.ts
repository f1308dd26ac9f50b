// What a remote control's keys do while the viewer browses.

import { useLayoutEffect } from "preact/hooks";
import { viewings } from "../../memory/memory.ts";
import { back, navigate } from "../../page/router.ts";
import { focus, moveFocus } from "../../remote/focus.ts";
import { type Direction, isDirection, type Key, keyOf } from "../../remote/keys.ts";
import { currentView, playURL, viewURL } from "../urls.ts";
import { firstControl } from "./focus.ts";
import { neighbour } from "./neighbour.ts";

/** Calls a function for each key that nothing else has used. It returns whether it has used the key. */
export function useKeys(use: (key: Key, target: HTMLElement) => boolean, { first = false } = {}) {
  useLayoutEffect(() => {
    const listen = (event: KeyboardEvent) => {
      const key = keyOf(event);
      if (event.repeat && (key === "back" || key === "ok")) event.preventDefault(); // It would run through the views.
      if (key && !event.defaultPrevented && use(key, document.activeElement as HTMLElement)) event.preventDefault();
    };
    // A long list listens on the window, and so comes first. After a move it would add a row in the key's own frame.
    document.addEventListener("keydown", listen, first);
    return () => document.removeEventListener("keydown", listen, first);
  }, [use, first]);
}

export const useRemoteControl = () => useKeys(press);

function press(key: Key, target: HTMLElement): boolean {
  if (isDirection(key)) return move(key, target);
  if (key === "back") return leave(target);
  if (key === "channelUp" || key === "channelDown") turnPage(key === "channelUp" ? -1 : 1, target);
  else if (key === "guide") navigate(viewURL("guide"));
  else if (key === "lastChannel") playLastChannel();
  else if ((key === "play" || key === "playPause") && target.matches("main a")) target.click();
  else return false;
  return true;
}

function playLastChannel() {
  const last = viewings().find(({ kind }) => kind === "live");
  if (last) navigate(playURL({ kind: "live", name: last.name }));
}

function move(direction: Direction, from: HTMLElement): boolean {
  const main = from.closest("main");
  const next = neighbour(direction, from);
  if (next) {
    focus(next);
  } else if (from === document.body) {
    focus(firstControl() ?? document.querySelector("nav a"));
  } else if (direction === "left" || direction === "right") {
    // Sideways the focus stays in its row, and a field keeps these keys for its cursor.
    const row = from.closest<HTMLElement>("[data-row]");
    if (!row) return false;
    moveFocus(direction, row);
  } else if (main && moveFocus(direction, main)) {
    if (document.activeElement?.closest(".hero")) scrollTo(0, 0);
  } else if (main && direction === "up") {
    focusMenu();
  } else if (!main && direction === "down") {
    focus(firstControl());
  } else {
    return false; // The browser scrolls to what cannot have the focus.
  }
  return true;
}

const currentSection = () => document.querySelector(".masthead [aria-current]");

function focusMenu() {
  focus(currentSection() ?? document.querySelector(".masthead a"));
  scrollTo(0, 0);
}

/** Back leads from a long list to the menu, and from there to the view before. At Home it is for exit.tsx. */
function leave(from: HTMLElement): boolean {
  if (currentSection() && from.closest("main") && scrollY > 0) focusMenu();
  else if (currentView() !== "home") back();
  else return false;
  return true;
}

/** Scrolls a long list by the rows that fit the screen, and focuses what has taken the place of the focus. */
function turnPage(sign: number, from: HTMLElement) {
  const row = from.closest<HTMLElement>(".windowed > *")?.offsetHeight;
  if (!row) return void move(sign < 0 ? "up" : "down", from);
  const { left, top, width, height } = from.getBoundingClientRect();
  scrollBy(0, sign * row * Math.max(1, Math.floor(innerHeight / row) - 1));
  requestAnimationFrame(() => focus(document.elementFromPoint(left + width / 2, top + height / 2)?.closest("a")));
}
