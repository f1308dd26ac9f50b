// In lists, the order of the elements says where an arrow leads. Measuring all of them takes a television too long.

import type { Direction } from "../../remote/keys.ts";
import { rightToLeft } from "../../texts/texts.ts";

/** Returns the link to which an arrow leads within a list or into one, and nothing where only distances can tell. */
export function neighbour(direction: Direction, from: HTMLElement): Element | undefined {
  const forwards = direction === "down" || direction === (rightToLeft ? "left" : "right");
  const beside = (selector: string) =>
    from.closest(selector)?.[forwards ? "nextElementSibling" : "previousElementSibling"];
  if (direction === "left" || direction === "right") return linkOf(beside(".shelf li, .windowed .card, .epg-slot"));

  if (direction === "down" && from.matches(".chips > *")) {
    const below = beside(".view-head") ?? beside(".chips");
    const list = below?.matches(".chips, .windowed") ? below : below?.querySelector(".windowed");
    return list ? enter(list, from) : undefined;
  }

  const row = beside(".windowed > *, .shelf, .hero");
  if (row?.matches(".shelf")) return enter(row, from);
  if (!from.matches(".windowed .card")) return undefined;
  const column = [...(from.parentElement?.children ?? [])].indexOf(from);
  return linkOf(row?.children[column]);
}

/** Returns the link of a list that had the focus last, or else its first. LRUD Spatial uses the same attribute. */
function enter(list: Element, from: HTMLElement): Element | undefined {
  from.closest("nav, section")?.setAttribute("data-focus", from.id);
  return document.getElementById(list.getAttribute("data-focus") ?? "") ?? linkOf(list);
}

const linkOf = (cell?: Element | null) =>
  (cell?.matches("a") ? cell : cell?.querySelector('a:not([tabindex="-1"])')) ?? undefined;
