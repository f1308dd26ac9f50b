// The player: Media Chrome's controls around weir-video. The video plays, and messages show, before those have loaded.

import "./video.ts";
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import { Icon } from "../design/icons.tsx";
import { clock, type Entry } from "./entries.tsx";
import { frames } from "./frames.ts";
import { edgeURL, type Title } from "./link.ts";
import { useLineIsFree, useMediaChrome, usePrefetch } from "./loading.ts";
import { Message } from "./message.tsx";
import { choosePreference, preference, preferences } from "./preference.ts";
import { roundDown, type Timeshift } from "./timeshift.ts";
import type { WeirVideo } from "./video.ts";

interface Props extends Title {
  /** What the catalogue says. It is null if the title is not listed, and undefined until that is known. */
  entry: Entry | null | undefined;
  /** An iframe starts muted, and shows the title over the video. */
  embedded?: boolean;
  onOpen?: (media: WeirVideo) => void;
  /** Tells when the page may load more without delaying the first frame. */
  onLineIsFree?: (free: boolean) => void;
}

export function Player({ kind, name, entry, embedded, onOpen, onLineIsFree }: Props) {
  const directory = edgeURL(`/${kind}/${encodeURIComponent(name)}/`);
  const element = useRef<WeirVideo>(null);
  const [media, setMedia] = useState<WeirVideo>();
  const [started, setStarted] = useState(false);
  // The player has started muted, and the viewer has not turned the sound on yet.
  const [silent, setSilent] = useState(true);
  const autoplay = new URLSearchParams(location.search).get("autoplay") !== "0";

  useLayoutEffect(() => {
    const media = element.current as WeirVideo;
    const source = { url: `${directory}index.m3u8`, live: kind === "live" };
    const playback = media.open(source.url, source.live);
    media.muted = !!embedded && autoplay;
    media.volume = keptVolume();
    if (autoplay) playback.load(source);
    if (!embedded) media.focus({ preventScroll: true }); // for the keys
    setMedia(media);
    onOpen?.(media);
  }, [directory, kind, embedded, autoplay, onOpen]);

  const shift = media?.timeshift;
  let problem = media?.playback?.problem.value;
  if (problem === "unknown") problem = entry === undefined ? undefined : entry && shift ? "off_air" : `unknown_${kind}`;
  // Only the DVR itself can tell whether a channel that is not listed has one.
  const mayHaveDVR = entry ? entry.catchup && (started || problem === "off_air") : entry === null && started;
  const probe = () => mayHaveDVR && shift?.probe(entry?.catchup?.seconds);
  useEffect(() => void probe());
  const hasBar = kind === "vod" || shift?.oldest.value !== undefined;
  const hasControls = !problem || (problem === "off_air" && hasBar);
  // A browser may refuse to start without a click.
  const starting = autoplay && !started && !problem && media?.playback?.wanted !== false;
  const lineIsFree = useLineIsFree(starting);
  useEffect(() => onLineIsFree?.(lineIsFree), [lineIsFree, onLineIsFree]);
  const hasChrome = useMediaChrome(lineIsFree);
  usePrefetch(hasChrome && !autoplay && !started);

  return (
    <div class="player">
      <media-controller nomutedpref="" onuserinactivechange={probe}>
        <weir-video slot="media" ref={element} tabindex="-1">
          {/* biome-ignore lint/a11y/useMediaCaption: the stream brings its own subtitles. */}
          <video
            slot="media"
            playsInline
            poster={kind === "vod" && !autoplay ? `${directory}poster.jpg` : undefined}
            onLoadedData={() => setTimeout(() => setStarted(true), 50)}
            onPlaying={({ currentTarget }) => setSilent((was) => was && currentTarget.muted)}
            onVolumeChange={({ currentTarget }) => currentTarget.muted || setSilent(false)}
          >
            {kind === "vod" && started && (
              <track default kind="metadata" label="thumbnails" src={`${directory}thumbnails.vtt`} ref={loadTrack} />
            )}
          </video>
        </weir-video>
        {embedded && hasChrome && (
          <p slot="top-chrome" class="caption">
            <b>{entry?.title}</b> {entry?.now?.title}
          </p>
        )}
        {silent && started && media?.muted && !problem && (
          <button
            type="button"
            slot="middle-chrome"
            class="unmute"
            {...{ noautohide: "" }}
            onClick={() => (media.muted = false)}
          >
            Turn the sound on
          </button>
        )}
        {problem ? (
          <Message problem={problem} retry={() => media?.playback?.load(shift && { url: shift.url, live: true })} />
        ) : starting ? (
          // Media Chrome would take a video that waits for its engine for a paused one.
          <div slot="centered-chrome" class="spinner" role="status" aria-label="Loading" {...{ noautohide: "" }} />
        ) : (
          hasChrome && <media-loading-indicator slot="centered-chrome" noautohide="" />
        )}
        {!autoplay &&
          !started &&
          !problem &&
          (hasChrome ? (
            <media-play-button slot="centered-chrome" class="start" notooltip="" />
          ) : (
            <button type="button" class="start" aria-label="Play" onClick={() => media?.play().catch(() => {})}>
              <Icon name="play" />
            </button>
          ))}
        {hasChrome && <Controls shift={shift} hasBar={hasBar} hidden={!hasControls} />}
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

function Controls({ shift, hasBar, hidden }: { shift?: Timeshift; hasBar: boolean; hidden: boolean }) {
  return (
    <>
      <media-rendition-menu anchor="auto" hidden ontoggle={keepFocus} />
      <media-audio-track-menu anchor="auto" hidden ontoggle={keepFocus} />
      <media-captions-menu anchor="auto" hidden ontoggle={keepFocus} />
      {shift && <LatencyMenu />}
      <div class="controls" hidden={hidden}>
        {hasBar && (shift ? <ChannelBar shift={shift} /> : <media-time-range />)}
        <media-control-bar>
          <media-play-button />
          <media-mute-button />
          <media-volume-range />
          {shift ? <LiveButton shift={shift} /> : <media-time-display showduration="" />}
          <span class="space" />
          <media-captions-menu-button />
          <media-audio-track-menu-button />
          <media-rendition-menu-button />
          {shift && (
            <media-chrome-menu-button id="latency-button" invoketarget="latency-menu" aria-label="Latency">
              <Icon name="clock" />
              <span slot="tooltip-content">Latency</span>
            </media-chrome-menu-button>
          )}
          <media-airplay-button />
          <media-pip-button />
          <media-fullscreen-button />
        </media-control-bar>
      </div>
    </>
  );
}

function LatencyMenu() {
  return (
    <media-chrome-menu
      id="latency-menu"
      anchor="latency-button"
      aria-label="Latency"
      hidden
      ontoggle={keepFocus}
      onchange={({ currentTarget }: Event) => choosePreference((currentTarget as HTMLSelectElement).value)}
    >
      {Object.entries(preferences).map(([value, words]) => (
        <media-chrome-menu-item key={value} type="radio" value={value} checked={value === preference.value}>
          {words}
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

function loadTrack(element: HTMLTrackElement | null) {
  if (element) element.track.mode = "hidden";
}

/** Shows whether the picture is live, or else its time of day, and leads back to live. */
function LiveButton({ shift }: { shift: Timeshift }) {
  const [date, setDate] = useState<number>();
  useEffect(() => {
    const timer = setInterval(() => setDate(shift.isLive ? undefined : Math.floor(shift.date)), 250);
    return () => clearInterval(timer);
  }, [shift]);
  return (
    <>
      {date && <time class="shifted">{clock(1000 * date, true)}</time>}
      <media-live-button>
        <span slot="text">{date ? "Go live" : "Live"}</span>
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
    if (!shift.playback.video.mediaKeys) show.current ??= frames(canvas.current, shift.url);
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
