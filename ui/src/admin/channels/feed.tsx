// The preview of an input that is not on air. Its media come from the API, since no viewer's path has them.
import { useEffect, useRef, useState } from "preact/hooks";
import { ApiError, api, asError, body, Empty, type Schema } from "../ui";
import { at, type Channel, isPushed } from "./parts";

type Track = Schema<"PreviewTrack">;

/** The milliseconds between two requests, and after one that has failed. */
const pause = 500;
const pauseAfterFailure = 3000;
/** The milliseconds between two pictures of a video that the browser cannot decode. */
const pauseAfterPicture = 2000;
/** The seconds that the preview keeps before its position, and that it may fall behind. */
const kept = 10;

const bytesOf = (base64: string) => Uint8Array.from(atob(base64), (c) => c.charCodeAt(0));
const typeOf = (t: Track) => `${t.kind}/mp4; codecs="${t.codec}"`;
const once = (target: EventTarget, type: string) =>
  new Promise((resolve) => target.addEventListener(type, resolve, { once: true }));

/** A Stream plays the tracks of one connection of an input, as far as the browser can decode them. */
class Stream {
  readonly video: HTMLVideoElement;
  readonly #buffers = new Map<string, SourceBuffer>();

  constructor(video: HTMLVideoElement) {
    this.video = video;
  }

  async open(tracks: Track[]) {
    const source = new MediaSource();
    this.video.src = URL.createObjectURL(source);
    await once(source, "sourceopen");
    URL.revokeObjectURL(this.video.src);
    for (const t of tracks.filter((t) => MediaSource.isTypeSupported(typeOf(t)))) {
      this.#buffers.set(t.kind, source.addSourceBuffer(typeOf(t)));
    }
  }

  async append(tracks: Track[]) {
    const { video } = this;
    for (const { kind, init, media } of tracks) {
      const buffer = this.#buffers.get(kind);
      if (!buffer) continue;
      for (const text of [init, media]) {
        if (!text) continue;
        buffer.appendBuffer(bytesOf(text));
        await once(buffer, "updateend");
      }
      if (!buffer.buffered.length || buffer.buffered.start(0) > video.currentTime - 4 * kept) continue;
      buffer.remove(0, video.currentTime - 3 * kept);
      await once(buffer, "updateend");
    }
    const last = video.buffered.length - 1;
    if (last < 0) return;
    const live = Math.max(video.buffered.start(last), video.buffered.end(last) - kept / 2);
    if (video.currentTime < Math.max(video.buffered.start(last), live - kept / 2)) video.currentTime = live;
  }
}

type Status = { playing?: boolean; picture?: string; text?: string };

/** follow plays a channel's input until the signal aborts. */
async function follow(video: HTMLVideoElement, channel: string, signal: AbortSignal, report: (s: Status) => void) {
  let after: string | undefined;
  let stream = new Stream(video);
  let undecodable: Track | undefined;
  const read = (query: { after?: string; as?: string }) =>
    body(api.GET("/api/v1/channels/{channel}/preview", { params: { ...at(channel).params, query }, signal }));
  async function showPicture({ codec }: Track) {
    const { input, picture } = await read({ as: "picture" });
    const text = `This browser cannot decode its video (${codec}), so you see a picture every few seconds, without sound.`;
    if (picture) report({ picture, text });
    if (!input) undecodable = undefined; // The encoder may return with other settings.
  }
  async function turn() {
    if (undecodable) return showPicture(undecodable);
    const { tracks, next } = await read({ after });
    undecodable = tracks.find((t) => t.kind === "video" && !MediaSource.isTypeSupported(typeOf(t)));
    if (undecodable) {
      after = undefined;
      video.pause();
      return showPicture(undecodable);
    }
    if (tracks.some((t) => t.init)) {
      stream = new Stream(video);
      await stream.open(tracks);
    }
    await stream.append(tracks);
    after = next;
    const missing = tracks.filter((t) => !MediaSource.isTypeSupported(typeOf(t)));
    const text = missing.map((t) => `This browser cannot decode its ${t.kind} (${t.codec}).`).join(" ");
    report({ playing: missing.length < tracks.length, text });
  }
  while (!signal.aborted) {
    let wait = pause;
    try {
      if (!document.hidden) await turn();
      if (undecodable) wait = pauseAfterPicture;
    } catch (e) {
      const isLocked = e instanceof ApiError && e.status === 401;
      if (!signal.aborted) report({ text: isLocked ? "Log in to see the feed." : asError(e).message });
      after = undefined;
      wait = pauseAfterFailure;
    }
    await new Promise((resolve) => setTimeout(resolve, wait));
  }
}

export function FeedPreview({ of: c }: { of: Channel }) {
  const ref = useRef<HTMLVideoElement>(null);
  const [{ playing, picture, text }, setStatus] = useState<Status>({});
  useEffect(() => {
    const stop = new AbortController();
    if (ref.current) follow(ref.current, c.channel, stop.signal, setStatus);
    return () => stop.abort();
  }, [c.channel]);
  const waiting = isPushed(c)
    ? "Connect your encoder now to test it. It stays connected, and viewers see nothing before the start."
    : "A live input plays here once it delivers. A file plays only from the start on.";
  return (
    <>
      <div class="preview stack feed" hidden={!playing && !picture}>
        <video ref={ref} hidden={!playing} controls muted playsInline autoplay aria-label="Preview" />
        {picture && <img src={`data:image/jpeg;base64,${picture}`} alt="Preview" />}
        <small>This is the feed as it arrives. Viewers do not see it. {text}</small>
      </div>
      {!playing && !picture && (
        <div class="screen" role="status">
          <Empty icon="channel" title={text ? "There is no preview" : "Waiting for the feed"}>
            {text || waiting}
          </Empty>
        </div>
      )}
    </>
  );
}
