// The bottom of the screen: the time bar, Media Chrome's buttons and their menus.

import type { ComponentChildren } from "preact";
import { useRef, useState } from "preact/hooks";
import { Icon } from "../../../design/icons.tsx";
import { choosePreference, preference, preferences } from "../../playback/preference.ts";
import { isTelevision } from "../../remote/keys.ts";
import { clock } from "../../texts/format.ts";
import { t } from "../../texts/texts.ts";
import { roundDown, type Timeshift } from "../timeshift.ts";
import { frames } from "./frames.ts";
import { useLiftedSubtitles } from "./lift.ts";
import { useFadingUnderPointer } from "./pointer.ts";
import { usePolled } from "./polled.ts";
import type { Showing } from "./showing.ts";
import { canSeek } from "./transport.ts";

export function Controls({ media, problem, children }: Showing & { children?: ComponentChildren }) {
  const shift = media.timeshift;
  useLiftedSubtitles(media);
  useFadingUnderPointer(media);
  const hasBar = canSeek(media);
  const hidden = !!problem && !(problem === "off_air" && hasBar);
  return (
    <>
      <media-rendition-menu anchor="auto" hidden ontoggle={keepFocus} />
      <media-audio-track-menu anchor="auto" hidden ontoggle={keepFocus} />
      <media-captions-menu anchor="auto" hidden ontoggle={keepFocus} />
      {shift && <LatencyMenu />}
      <div class="controls" {...{ noautohide: problem && "" }}>
        {children}
        <div class="bars" dir="ltr" hidden={hidden}>
          {hasBar && (shift ? <ChannelBar key={shift.url} shift={shift} /> : <media-time-range />)}
          <media-control-bar>
            {/* Their tooltips would cover the row above. */}
            <media-play-button notooltip="" />
            <media-mute-button notooltip="" />
            {!isTelevision() && <media-volume-range />}
            {shift ? <LiveButton shift={shift} /> : <media-time-display class="lrud-ignore" showduration="" />}
            <span class="space" />
            <media-captions-menu-button />
            <media-audio-track-menu-button />
            <media-rendition-menu-button />
            {shift && (
              <media-chrome-menu-button id="latency-button" invoketarget="latency-menu" aria-label={t("latency.menu")}>
                <Icon name="clock" />
                <span slot="tooltip-content">{t("latency.menu")}</span>
              </media-chrome-menu-button>
            )}
            <media-airplay-button />
            {!isTelevision() && <media-pip-button />}
            <media-fullscreen-button />
          </media-control-bar>
        </div>
      </div>
    </>
  );
}

function LatencyMenu() {
  return (
    <media-chrome-menu
      id="latency-menu"
      anchor="latency-button"
      aria-label={t("latency.menu")}
      hidden
      ontoggle={keepFocus}
      onchange={({ currentTarget }: Event) => choosePreference((currentTarget as HTMLSelectElement).value)}
    >
      {preferences.map((value) => (
        <media-chrome-menu-item key={value} type="radio" value={value} checked={value === preference.value}>
          {t(`latency.${value}`)}
        </media-chrome-menu-item>
      ))}
    </media-chrome-menu>
  );
}

/** A menu that closes would take the focus with it, and the player's keys would stop working. */
function keepFocus({ target, newState }: ToggleEvent) {
  const menu = target as HTMLElement;
  const lost = document.activeElement === document.body || menu.contains(document.activeElement);
  if (newState === "closed" && lost) document.querySelector<HTMLElement>(`${menu.localName}-button`)?.focus();
}

/** Shows whether the picture is live, or else its time of day, and leads back to live. */
function LiveButton({ shift }: { shift: Timeshift }) {
  const date = usePolled(() => (shift.isLive ? undefined : Math.floor(shift.date)), 250);
  return (
    <>
      {date && <time class="shifted">{clock(1000 * date, true)}</time>}
      <media-live-button>
        <span slot="text">{t(date ? "screen.goLive" : "screen.live")}</span>
      </media-live-button>
    </>
  );
}

/** The DVR's time bar, which shows the frame and the time of day under the pointer. */
function ChannelBar({ shift }: { shift: Timeshift }) {
  const canvas = useRef<HTMLCanvasElement>(null);
  const show = useRef<(second: number) => void>(null);
  const [date, setDate] = useState(0);
  const preview = ({ detail }: CustomEvent<number | null>) => {
    const oldest = shift.oldest.value;
    if (detail === null || !oldest || !canvas.current) return;
    // A browser lets no page copy a frame that it has decrypted.
    const atEdge = () => new URL(new URL(shift.url).pathname, shift.playback.url || shift.url).href;
    if (!shift.playback.video.mediaKeys) show.current ??= frames(canvas.current, atEdge);
    const step = shift.now - oldest > 600 ? 10 : 2;
    show.current?.(Math.max(Math.ceil(oldest), roundDown(Math.min(oldest + detail, shift.now - 2), step)));
    setDate(oldest + detail);
  };
  return (
    <media-time-range onmediapreviewrequest={preview}>
      <div slot="preview" class="preview">
        <canvas ref={canvas} width={160} height={90} hidden />
        <time>{clock(1000 * date, true)}</time>
      </div>
    </media-time-range>
  );
}
