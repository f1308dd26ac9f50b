// The keys of a remote control in the player. Their meaning depends on what is uppermost: a number that is being
// dialled, a menu, a panel, a button with the focus, or else the picture. Letters are left to Media Chrome.

import { useEffect, useLayoutEffect, useRef } from "preact/hooks";
import { back, navigate } from "../../page/router.ts";
import { Lifetime } from "../../playback/lifetime.ts";
import { moveFocus } from "../../remote/focus.ts";
import { isDigit, isDirection, isTelevision, type Key, keyOf } from "../../remote/keys.ts";
import { linkHasMore, pageURL } from "../../service/link.ts";
import { rightToLeft } from "../../texts/texts.ts";
import type { PanelName } from "./panel.tsx";
import type { Showing } from "./showing.ts";
import { play, skip, togglePause } from "./transport.ts";
import type { Dial, Zap } from "./zapping.ts";

interface Remote extends Showing {
  /** Whether there is an app to return to. */
  hasMore: boolean;
  list?: PanelName;
  open(panel: PanelName): void;
  close(): void;
  zap: Zap;
  dial: Dial;
  toLastChannel(): void;
}

type Bindings = Partial<Record<Key, (() => void) | false>>;

const find = (selector: string) => document.querySelector<HTMLElement>(`.player ${selector}`);
const openMenu = () => find("[role=menu]:not([hidden])");
const focused = () => document.activeElement as HTMLElement;

/** Media Chrome shows its controls for a while after a key, and hides them when the mouse leaves. */
const showControls = () => find("media-controller")?.dispatchEvent(new Event("keyup"));
const hideControls = () => find("media-controller")?.dispatchEvent(new Event("mouseleave"));

function everywhere({ kind, media, hasMore, zap, open, toLastChannel }: Remote): Bindings {
  return {
    play: () => play(media),
    pause: () => media.pause(),
    playPause: () => togglePause(media),
    stop: hasMore ? back : () => media.pause(),
    rewind: () => skip(media, -30),
    forward: () => skip(media, 30),
    next: () => zap(1),
    previous: () => zap(-1),
    channelUp: kind === "live" && (() => zap(1)),
    channelDown: kind === "live" && (() => zap(-1)),
    lastChannel: hasMore && toLastChannel,
    info: () => open("about"),
    guide: linkHasMore && (() => navigate(pageURL(undefined, { view: "guide" }))),
    subtitles: () => find("media-captions-menu-button[mediasubtitleslist]")?.click(),
  };
}

function onPicture({ media, hasMore, list, open, problem }: Remote, held: boolean): Bindings {
  const step = held ? 30 : 10;
  const toButtons = () =>
    (
      find(".message button") ??
      find(".bars:not([hidden]) media-play-button") ??
      find(".screen-actions button")
    )?.focus();
  return {
    ok: problem ? toButtons : () => togglePause(media),
    left: () => skip(media, -step),
    right: () => skip(media, step),
    up: () => open(list ?? "about"),
    down: toButtons,
    back: hasMore && back,
  };
}

function onButton({ media }: Remote, key: Key): Bindings {
  const scope = focused().closest<HTMLElement>(".controls, .message, .up-next") ?? undefined;
  const leave = () => {
    if (scope?.matches(".up-next")) find(".up-next .cancel")?.click();
    media.focus();
    hideControls();
  };
  // A slider keeps its own arrows.
  if (focused().localName.endsWith("-range")) return { back: leave };
  if (!isDirection(key)) return { ok: () => focused().click(), back: leave };
  // The nearest button may be in the other row, where a hasty OK would start the title over.
  const row =
    key === "left" || key === "right" ? focused().closest<HTMLElement>("media-control-bar, .screen-actions") : null;
  return { [key]: () => moveFocus(key, row ?? scope) || (key === "up" && media.focus()) };
}

/** A menu handles Up, Down and OK itself, once it has the focus. */
function inMenu(menu: HTMLElement): Bindings {
  const close = () => (menu.hidden = true);
  return { back: close, left: close, right: close };
}

function inPanel({ close }: Remote, panel: HTMLElement): Bindings {
  const move = (direction: "up" | "down", rows: number) => () => {
    const body = panel.lastElementChild as HTMLElement;
    if (!moveFocus(direction, body)) body.scrollTop += (direction === "up" ? -0.5 : 0.5) * body.clientHeight;
    for (let row = 1; row < rows; row++) moveFocus(direction, body);
  };
  const turn = (forward: boolean) => () => find(forward ? ".turn-on" : ".turn-back")?.click();
  return {
    up: move("up", 1),
    down: move("down", 1),
    channelUp: move("up", 7),
    channelDown: move("down", 7),
    left: turn(rightToLeft),
    right: turn(!rightToLeft),
    ok: () => focused().click(),
    back: close,
    info: close,
  };
}

function uppermost(remote: Remote, key: Key, held: boolean): Bindings {
  const { dial, list } = remote;
  if (isDigit(key)) return { [key]: list === "channels" && (() => dial.add(key)) };
  if (dial.digits) return { ok: dial.confirm, back: dial.cancel };
  const menu = openMenu();
  if (menu) return inMenu(menu);
  const panel = find(".side-panel");
  if (panel) return inPanel(remote, panel);
  return focused().matches("body, weir-video, video") ? onPicture(remote, held) : onButton(remote, key);
}

function handle(remote: Remote, event: KeyboardEvent) {
  const key = keyOf(event);
  const action = key && (uppermost(remote, key, event.repeat)[key] ?? everywhere(remote)[key]);
  if (!action || find("media-keyboard-shortcuts-dialog[open]")) return;
  event.preventDefault();
  event.stopPropagation();
  if (event.repeat && (key === "ok" || key === "back")) return;
  if (key !== "back") {
    showControls();
    find(".unmute")?.click(); // A key is the permission that the browser has waited for.
  }
  action();
}

/** Handles the keys, beginning with those that the viewer has pressed while the controls were loading. */
export function useRemote(remote: Remote, earlyKeys: KeyboardEvent[]) {
  const latest = useRef(remote);
  latest.current = remote;
  const { media, name, past } = remote;

  useLayoutEffect(() => {
    const lifetime = new Lifetime();
    const controller = media.parentElement as HTMLElement;
    const pressed = (event: KeyboardEvent) => handle(latest.current, event);
    const released = (event: KeyboardEvent) => keyOf(event) === "back" && event.stopPropagation();
    addEventListener("keydown", pressed, true);
    addEventListener("keyup", released, true);
    lifetime.atEnd(() => removeEventListener("keydown", pressed, true));
    lifetime.atEnd(() => removeEventListener("keyup", released, true));
    // OK must not press a button that has faded.
    lifetime.on(controller, "userinactivechange", () => {
      if (!controller.hasAttribute("userinactive")) return;
      if (openMenu()) showControls();
      else if (!media.paused && focused().closest(".controls, .screen-heading")) media.focus();
    });
    // The browser of a television has bars of its own. Where it refuses, the picture still fills the page.
    if (isTelevision()) document.documentElement.requestFullscreen?.().catch(() => {});
    for (const event of earlyKeys.splice(0)) setTimeout(() => lifetime.ended || pressed(event));
    return lifetime.end;
  }, [media, earlyKeys]);

  // biome-ignore lint/correctness/useExhaustiveDependencies: each title introduces itself.
  useEffect(() => void showControls(), [name, past]);
}
