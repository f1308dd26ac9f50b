// Gives each view the focus, and returns a viewer who goes back to where they were.

import { useLayoutEffect } from "preact/hooks";
import { depth, route } from "../../page/router.ts";

interface ViewState {
  url: string;
  top: number;
  /** The id of the element with the focus. */
  id?: string;
}

/** The states of the history's entries, by depth. */
const states: ViewState[] = [];

/** A hasty OK on Home should play, and not lead to the shop. */
const controls = 'main a:not([tabindex="-1"]):not(#renew), main button:not([tabindex="-1"]), main input';

/** Returns the control at which a view begins. In a view that has scrolled, that is the first on the screen. */
export function firstControl(): HTMLElement | undefined {
  const onScreen = (selector: string) =>
    [...document.querySelectorAll<HTMLElement>(selector)].find((element) => element.getBoundingClientRect().top > 0);
  return onScreen("main [data-first]") ?? onScreen("main [aria-current]") ?? onScreen(controls);
}

/** Returns the first card of the shelf that a card was in. One that the viewer has dismissed or finished is gone. */
function shelfOf(card = "") {
  const list = card.replace(/\/(live|vod|series)\/.*/, "/");
  const cards = list === card ? [] : [...document.querySelectorAll<HTMLElement>(".shelf .card")];
  return cards.find(({ id }) => id.startsWith(list));
}

export function useRestoredFocus() {
  const url = route.value.href;
  useLayoutEffect(() => {
    history.scrollRestoration = "manual";
    const at = depth();
    const last = states[at];
    states.length = at + 1;
    // Content arrives in steps, so the state is sought after each, until the viewer acts.
    let sought = last?.url === url ? last : undefined;
    if (!last) scrollTo(0, 0);
    states[at] = sought ?? { url, top: scrollY };

    const settle = () => {
      if (sought) scrollTo(0, sought.top);
      const found = document.getElementById(sought?.id ?? "");
      if (found) {
        found.focus({ preventScroll: true });
        found.closest(".shelf li")?.scrollIntoView({ block: "nearest", inline: "center" });
        sought = undefined;
      } else if (document.activeElement === document.body) {
        (shelfOf(sought?.id) ?? firstControl())?.focus({ preventScroll: true });
      }
    };
    const note = ({ target }: Event) => {
      sought = undefined;
      states[at] = { url, top: scrollY, id: target instanceof Element ? target.closest("[id]")?.id : undefined };
    };
    const observer = new MutationObserver(settle);
    observer.observe(document.body, { childList: true, subtree: true });
    const types = ["click", "keydown", "wheel", "touchstart"];
    for (const type of types) addEventListener(type, note, { capture: true, passive: true });
    settle();
    return () => {
      observer.disconnect();
      for (const type of types) removeEventListener(type, note, true);
    };
  }, [url]);
}
