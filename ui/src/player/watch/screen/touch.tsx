// What a phone has instead of keys: buttons and a double tap to skip, and a full screen that turns.

import { useEffect, useState } from "preact/hooks";
import { Icon } from "../../../design/icons.tsx";
import { Lifetime } from "../../playback/lifetime.ts";
import { isTelevision } from "../../remote/keys.ts";
import { t } from "../../texts/texts.ts";
import type { WeirVideo } from "../video.ts";
import type { Showing } from "./showing.ts";
import { canSeek, skip } from "./transport.ts";

/** The seconds of a skip. */
const step = 10;
/** A tap within so many milliseconds of another on the same side skips. */
const doubleTap = 350;
/** After a skip, the sum shows and further taps count for so many milliseconds. */
const series = 700;

/** Skips at a double tap on either side of the picture, and returns the seconds that the present taps have skipped. */
function useDoubleTap(media: WeirVideo): number {
  const [sum, setSum] = useState(0);
  useEffect(() => {
    const controller = media.parentElement as HTMLElement;
    let last = { side: 0, until: 0, sum: 0 };
    let timer = 0;
    const tapped = ({ pointerType, isPrimary, target, clientX, timeStamp }: PointerEvent) => {
      if (pointerType !== "touch" || !isPrimary) return;
      if (!(target as Element).matches("video, weir-video, media-controller") || !canSeek(media)) return;
      const share = clientX / innerWidth;
      const side = Number(share > 0.55) - Number(share < 0.45);
      if (!side || side !== last.side || timeStamp > last.until) {
        last = { side, until: timeStamp + doubleTap, sum: 0 };
        return;
      }
      last = { side, until: timeStamp + series, sum: last.sum + side * step };
      skip(media, side * step);
      setSum(last.sum);
      clearTimeout(timer);
      timer = setTimeout(() => setSum(0), series);
    };
    controller.addEventListener("pointerup", tapped);
    return () => {
      controller.removeEventListener("pointerup", tapped);
      clearTimeout(timer);
    };
  }, [media]);
  return sum;
}

/** Turns the screen for a wide picture. The browser turns it back when full screen ends. */
function useLandscape({ nativeEl: video }: WeirVideo) {
  useEffect(() => {
    const lifetime = new Lifetime();
    const turn = () => {
      const { orientation } = screen as { orientation?: { lock?(to: string): Promise<void> } };
      if (!document.fullscreenElement || video.videoWidth <= video.videoHeight) return;
      orientation?.lock?.("landscape").catch(() => {}); // Only a phone or a tablet can turn.
    };
    lifetime.on(document, "fullscreenchange", turn);
    lifetime.on(video, "loadedmetadata", turn);
    return lifetime.end;
  }, [video]);
}

export function Touch({ media, problem }: Showing) {
  const sum = useDoubleTap(media);
  useLandscape(media);
  if (problem || !canSeek(media) || isTelevision()) return null;
  const button = (id: string, label: string, seconds: number) => (
    <button type="button" id={id} aria-label={label} onClick={() => skip(media, seconds)}>
      <Icon name="again" />
      <span>{step}</span>
    </button>
  );
  return (
    <>
      <div slot="centered-chrome" class="skips" dir="ltr" hidden={!!sum}>
        {button("skip-back", t("screen.skipBack"), -step)}
        {button("skip-forward", t("screen.skipForward"), step)}
      </div>
      {!!sum && (
        <p slot="centered-chrome" class={`skipped ${sum < 0 ? "back" : ""}`} dir="ltr" {...{ noautohide: "" }}>
          {sum < 0 ? "−" : "+"}
          {Math.abs(sum)}
        </p>
      )}
    </>
  );
}
