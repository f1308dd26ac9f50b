// The player: Media Chrome's controls around weir-video. The video plays, and messages show, before those have loaded.

import "./video.ts";
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import { readAgain } from "../memory/sync.ts";
import { useControls, useEarlyKeys, useLineIsFree, usePrefetch } from "../page/loading.ts";
import { spanURL } from "../playback/playlists.ts";
import type { Details, Programme } from "../service/api.ts";
import { edgeURL, pageURL, type Title } from "../service/link.ts";
import { isRefusal, type Problem } from "../service/problem.ts";
import { t } from "../texts/texts.ts";
import { recordedFrom, useEvent } from "./event.ts";
import { Message } from "./message.tsx";
import { keepHistory, pastProgramme, positionIn, positionOf, resumeChannel } from "./resume.ts";
import type { WeirVideo } from "./video.ts";

interface Props extends Title {
  /** What the catalogue says. It is null if the title is not listed, and undefined until that is known. */
  entry: Details | null | undefined;
  /** Is called when the edge no longer refuses the viewer, as after a renewal. */
  onAdmitted: () => void;
  /** Where to begin: seconds of a video, or Unix seconds of a channel. */
  start?: number;
  /** An iframe starts muted, keeps no history, and leads to no other title. */
  embedded?: boolean;
  /** The service has nothing but this channel. */
  alone?: boolean;
}

const autoplay = new URLSearchParams(location.search).get("autoplay") !== "0";

const directoryOf = ({ kind, name }: Title) => edgeURL(`/${kind}/${encodeURIComponent(name)}/`);

/** Plays the title in the element, and the next one when the properties change. */
function useTitle({ kind, name, start, embedded, entry }: Props, { held, replay }: ReturnType<typeof useEvent>) {
  const element = useRef<WeirVideo>(null);
  const [opened, setOpened] = useState<{ media?: WeirVideo; past?: Programme; started?: boolean }>({});
  // A title's last position is noted when the properties are already those of the next.
  const listed = useRef(entry);
  useEffect(() => {
    listed.current = entry;
  }, [entry]);

  useLayoutEffect(() => {
    const media = element.current as WeirVideo;
    media.muted = !!embedded && autoplay;
    media.volume = keptVolume();
  }, [embedded]);

  useLayoutEffect(() => {
    const media = element.current as WeirVideo;
    const title = { kind, name };
    const url = `${directoryOf(title)}index.m3u8`;
    let left = false;
    const open = async (linked?: number, past?: Programme) => {
      const from = past && !linked && !embedded ? await positionIn(name, url, past) : linked;
      if (left) return;
      const playback = media.open(past ? spanURL(url, past.start, past.end) : url, kind === "live" && !past, from);
      const shown = () => left || setOpened({ media, past, started: true });
      playback.lifetime.on(playback.video, "loadeddata", () => setTimeout(shown, 50));
      if (!embedded) keepHistory(playback, title, () => listed.current);
      if (autoplay && media.timeshift && !from && !embedded) resumeChannel(media, name);
      else if (autoplay) media.begin();
      setOpened({ media, past });
    };
    setOpened({ media });
    if (!embedded) media.focus({ preventScroll: true }); // for the keys
    if (held) return;
    const openAt = async (at: number) => {
      const past = await pastProgramme(name, at);
      if (replay) open(0, { title: "", ...past, ...replay });
      else open(past ? at - past.start : await recordedFrom(name, at), past);
    };
    const at = replay?.start ?? start;
    if (kind === "live" && at) openAt(at);
    else if (kind === "live" || embedded) open(start);
    else readAgain().then(() => open(start ?? positionOf(title)));
    // A reload continues the video.
    if (kind === "vod" && start !== undefined && !embedded) history.replaceState(history.state, "", pageURL(title));
    return () => {
      left = true;
      media.close();
    };
  }, [kind, name, start, embedded, held, replay]);
  return { element, ...opened };
}

/** Tells apart the reasons for which the edge may not find a stream. */
function refine(problem: Problem | undefined, { kind, entry }: Props, past?: Programme): Problem | undefined {
  if (past && (problem === "unknown" || problem === "off_air")) return "gone";
  if (entry === undefined && (problem === "unknown" || problem === "off_air")) return undefined;
  if (problem !== "unknown") return problem;
  return entry && kind === "live" ? "off_air" : `unknown_${kind}`;
}

export function Player(props: Props) {
  const { kind, name, entry, embedded, alone } = props;
  const directory = directoryOf(props);
  const event = useEvent(name, entry, props.start);
  const { element, media, past, started } = useTitle(props, event);
  // The player has started muted, and the viewer has not turned the sound on yet.
  const [silent, setSilent] = useState(true);

  const shift = media?.timeshift;
  const problem = event.held ? "held" : refine(media?.playback?.problem.value, props, past);
  const refused = !!problem && isRefusal(problem);
  // biome-ignore lint/correctness/useExhaustiveDependencies: it is called at the end of a refusal, and at no other time.
  useEffect(() => (refused ? props.onAdmitted : undefined), [refused]);
  const isOffEvent = event.first && /^(held|off_air|unknown_live)$/.test(problem ?? "");
  const retry = () => media?.playback?.load(shift && { url: shift.url, live: true });
  const message = problem && <Message problem={event.held ? "off_air" : problem} retry={retry} />;
  // Only the DVR itself can tell whether a channel that is not listed has one.
  const mayHaveDVR = entry ? entry.catchup && (started || problem === "off_air") : entry === null && started;
  const probe = () => mayHaveDVR && shift?.probe(entry?.catchup, entry?.locked_until);
  useEffect(() => void probe());
  // A browser may refuse to start without a click.
  const starting = autoplay && !started && !problem && media?.playback?.wanted !== false;
  const controls = useControls(useLineIsFree(starting));
  const hasChrome = !!controls;
  const earlyKeys = useEarlyKeys(!controls && !embedded);
  const Screen = embedded ? controls?.EmbeddedScreen : controls?.Screen;
  const EventNotice = controls?.EventNotice;
  usePrefetch(hasChrome && (!autoplay || event.held) && !started);

  return (
    <div class="player">
      <media-controller nomutedpref="" autohide={embedded ? 2 : 5} onuserinactivechange={probe}>
        <weir-video slot="media" ref={element} tabindex="-1">
          {/* biome-ignore lint/a11y/useMediaCaption: the stream brings its own subtitles. */}
          <video
            slot="media"
            playsInline
            poster={kind === "vod" && !autoplay ? `${directory}poster.jpg` : undefined}
            onPlaying={({ currentTarget }) => setSilent((was) => was && currentTarget.muted)}
            onVolumeChange={({ currentTarget }) => currentTarget.muted || setSilent(false)}
          >
            {kind === "vod" && started && (
              <track default kind="metadata" label="thumbnails" src={`${directory}thumbnails.vtt`} ref={loadTrack} />
            )}
          </video>
        </weir-video>
        {silent && started && media?.muted && !problem && (
          <button
            type="button"
            slot="middle-chrome"
            class="unmute"
            {...{ noautohide: "" }}
            onClick={() => (media.muted = false)}
          >
            {t("player.soundOn")}
          </button>
        )}
        {isOffEvent && EventNotice ? (
          <EventNotice visit={event} entry={entry} started={started}>
            {message}
          </EventNotice>
        ) : message && (!isOffEvent || controls) ? (
          message
        ) : starting || isOffEvent ? (
          // Media Chrome would take a video that waits for its engine for a paused one.
          <div
            slot="centered-chrome"
            class="spinner"
            role="status"
            aria-label={t("player.loading")}
            {...{ noautohide: "" }}
          />
        ) : (
          hasChrome && <media-loading-indicator slot="centered-chrome" noautohide="" />
        )}
        {!autoplay &&
          !started &&
          !problem &&
          (hasChrome ? (
            <media-play-button slot="centered-chrome" class="start" notooltip="" />
          ) : (
            <button
              type="button"
              class="start"
              aria-label={t("player.play")}
              onClick={() => media?.play().catch(() => {})}
            >
              ▶
            </button>
          ))}
        {Screen && media && <Screen {...{ kind, name, entry, alone, media, past, problem, earlyKeys }} />}
      </media-controller>
    </div>
  );
}

/** Returns the volume that Media Chrome has kept. It would set that only when it has loaded, after the first sound. */
function keptVolume(): number {
  try {
    const volume = Number(localStorage.getItem("media-chrome-pref-volume") ?? 1);
    return volume >= 0 && volume <= 1 ? volume : 1;
  } catch {
    return 1; // The browser allows this page no storage.
  }
}

function loadTrack(element: HTMLTrackElement | null) {
  if (element) element.track.mode = "hidden";
}
