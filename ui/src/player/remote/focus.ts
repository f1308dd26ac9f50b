// Moves the browser's own focus by the arrows. The BBC's LRUD Spatial chooses the element: the nearest one, or in
// another `nav` or `section` the one that had the focus last, if that has an id.

import { getNextFocus } from "@bbc/tv-lrud-spatial";
import type { Direction } from "./keys.ts";

const keyCodes = { left: 37, up: 38, right: 39, down: 40 };

/** Focuses an element, and scrolls no further than it and its `scroll-margin` need. */
export function focus(element: Element | null | undefined) {
  if (!(element instanceof HTMLElement)) return;
  element.focus({ preventScroll: true });
  element.scrollIntoView({ block: "nearest", inline: "nearest" });
}

/** Moves the focus within a scope, or into it. It returns whether there was an element to move to. */
export function moveFocus(direction: Direction, scope: HTMLElement = document.body): boolean {
  const active = document.activeElement;
  const next = getNextFocus(active !== scope && scope.contains(active) ? active : null, keyCodes[direction], scope);
  focus(next);
  return !!next;
}
