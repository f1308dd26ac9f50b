// The row of buttons above the time bar.

import { Icon, type IconName } from "../../../design/icons.tsx";
import { type Item, isFavourite, noteViewing, setFavourite } from "../../memory/memory.ts";
import { navigate } from "../../page/router.ts";
import { endpoint, get } from "../../service/api.ts";
import { account, pageURL } from "../../service/link.ts";
import { t } from "../../texts/texts.ts";
import { playsFrom } from "../event.ts";
import type { PanelName } from "./panel.tsx";
import { usePolled } from "./polled.ts";
import type { Showing } from "./showing.ts";
import { nextSubtitleSize, subtitleSize } from "./size.ts";
import { play } from "./transport.ts";
import { switchTo } from "./zapping.ts";

interface Props extends Showing {
  list?: PanelName;
  hasMore: boolean;
  open(panel: PanelName): void;
}

/** A service with one channel has no menu, so the player leads to these views. */
const visit = (view: string) => navigate(pageURL(undefined, { view }));

export function Actions({ kind, name, entry, past, media, problem, list, hasMore, alone, open }: Props) {
  const shift = media.timeshift;
  const next = kind === "vod" && entry?.following;
  const item: Item = entry?.series ? { kind: "series", name: entry.series } : { kind, name };
  const liked = isFavourite(item);
  const startOver = async () => {
    // The picture is behind the clock, so it may still show an earlier programme than the EPG's present one.
    const at = shift && Math.floor(shift.date);
    const shown = at ? await get(endpoint("programme", { channel: name, at })).catch(() => undefined) : undefined;
    const programme = shown?.programme.url ? shown.programme : entry?.now;
    if (shift !== media.timeshift) return; // The viewer has zapped meanwhile.
    play(media);
    if (shift && programme) shift.startAt(playsFrom(programme));
    else media.currentTime = 0;
  };
  const goLive = () => {
    noteViewing({ kind, name }); // Else the channel might resume behind live.
    switchTo({ kind, name });
  };
  const hasSubtitles = usePolled(() => [...media.nativeEl.textTracks].some(({ mode }) => mode === "showing"), 500);
  const size = t("screen.subtitleSize", { size: t(`size.${subtitleSize.value}`) });
  return (
    <div class="screen-actions">
      {list && <Action icon="list" text={t(`screen.${list}`)} act={() => open(list)} />}
      {(shift ? entry?.now?.url : !problem) && (
        <Action icon="restart" text={t("screen.startOver")} act={startOver} named />
      )}
      {past && (entry?.event?.state ?? "live") === "live" && (
        <Action icon="channel" text={t("screen.goLive")} act={goLive} named />
      )}
      {next && <Action icon="skip" text={t("screen.nextEpisode")} act={() => switchTo(next)} />}
      {entry && hasMore && (
        <Action icon="heart" text={t("screen.favourite")} pressed={liked} act={() => setFavourite(item, !liked)} />
      )}
      {(entry || !problem) && <Action icon="info" text={t("screen.about")} act={() => open("about")} />}
      {hasSubtitles && <Action icon="letters" text={size} act={nextSubtitleSize} />}
      {alone && entry?.now && <Action icon="calendar" text={t("view.guide")} act={() => visit("guide")} />}
      {alone && account && <Action icon="person" text={t("view.account")} act={() => visit("account")} />}
    </div>
  );
}

interface ActionProps {
  icon: IconName;
  text: string;
  pressed?: boolean;
  /** It keeps its text on a narrow screen, since a mistake would lose the viewer's place. */
  named?: boolean;
  act(): void;
}

function Action({ icon, text, pressed, named, act }: ActionProps) {
  return (
    <button type="button" class={named ? "named" : undefined} aria-label={text} aria-pressed={pressed} onClick={act}>
      <Icon name={icon} />
      <span>{text}</span>
    </button>
  );
}
