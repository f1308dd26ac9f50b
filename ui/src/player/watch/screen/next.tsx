// What happens at the end of a video or a past programme.

import { useEffect, useState } from "preact/hooks";
import { back, depth } from "../../page/router.ts";
import { episodeLabel } from "../../texts/format.ts";
import { t } from "../../texts/texts.ts";
import { usePolled } from "./polled.ts";
import type { Showing } from "./showing.ts";
import { switchTo } from "./zapping.ts";

/** The next episode is announced for so many seconds, and for at most a tenth of the present one. */
const notice = 15;

/** Announces and starts the next episode. A programme is followed by the next, and a movie by the view before it. */
export function UpNext({ kind, name, entry, past, media }: Showing) {
  const [cancelled, setCancelled] = useState(false);
  const next = kind === "vod" ? entry?.following : undefined;
  const seconds = usePolled(() => {
    const left = media.duration - media.currentTime;
    return left < Math.min(notice, media.duration / 10) ? Math.ceil(left) : 0;
  }, 250);

  useEffect(() => {
    if (cancelled) return;
    const proceed = () => {
      if (past) switchTo({ kind, name }, past.end);
      else if (next) switchTo(next);
      else if (kind === "vod" && depth() > 0) back();
    };
    media.nativeEl.addEventListener("ended", proceed);
    return () => media.nativeEl.removeEventListener("ended", proceed);
  }, [kind, name, next, past, media, cancelled]);

  if (!next || !seconds || cancelled) return null;
  return (
    <section class="up-next" aria-label={t("screen.nextEpisode")} {...{ noautohide: "" }}>
      <small>{t("screen.nextIn", { seconds })}</small>
      <h2>
        {episodeLabel(next)} · <bdi>{next.title}</bdi>
      </h2>
      <button type="button" class="primary" ref={takeFocus} onClick={() => switchTo(next)}>
        {t("screen.playNow")}
      </button>
      <button type="button" class="cancel" onClick={() => setCancelled(true)}>
        {t("screen.cancel")}
      </button>
    </section>
  );
}

/** Takes the focus from the picture, but from no menu. */
function takeFocus(button: HTMLElement | null) {
  if (document.activeElement?.matches("body, weir-video")) button?.focus();
}
