import { useEffect } from "preact/hooks";
import type { WeirVideo } from "../video.ts";

/**
 * Lets the controls fade while the mouse rests on the picture. Media Chrome has them fade after a move over weir-video,
 * but takes the video inside that for a control.
 */
export function useFadingUnderPointer(media: WeirVideo) {
  useEffect(() => {
    const forward = (move: PointerEvent) => {
      if (move.pointerType !== "mouse") return;
      move.stopPropagation();
      media.dispatchEvent(new PointerEvent(move.type, move));
    };
    media.nativeEl.addEventListener("pointermove", forward);
    return () => media.nativeEl.removeEventListener("pointermove", forward);
  }, [media]);
}
