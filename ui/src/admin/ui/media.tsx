// The preview and the thumbnails. The browser decodes both from what the listener serves below page/, so no node
// decodes anything for the page, and the operator is not counted as a viewer.
import type { HlsConfig } from "hls.js";
import { useEffect, useRef, useState } from "preact/hooks";
import { breakStartDeadlock } from "../../deadlock.ts";
import { decryption, type Locked, lockOf } from "../../decrypt";
import { Icon, type IconName } from "../../design/icons";
import { asError, authorization, token } from "./api";
import { duration } from "./format";
import { loadImage } from "./image";

const urlOf = (path: string) => new URL(`page${path}`, document.baseURI).href;

/** open opens a request of hls.js. A playlist may name any URL, so the token goes only with requests for media. */
function open(xhr: XMLHttpRequest, url: string) {
  if (![urlOf("/live/"), urlOf("/vod/")].some((root) => url.startsWith(root))) {
    throw new Error("the playlist names another host or path");
  }
  xhr.open("GET", url);
  for (const [name, value] of Object.entries(authorization())) xhr.setRequestHeader(name, value);
}

const locks: Record<Locked, string> = {
  insecure: "It is encrypted, and browsers decrypt only on pages that come by HTTPS or from localhost.",
  undecryptable:
    "It is encrypted, and this browser has none of its key systems, or drm.key_server has no licence URL for them.",
  unlicensed: "It is encrypted, and this browser received no licence.",
};

/** attach loads hls.js, which is most of the bundle, and plays a path until the signal aborts. */
async function attach(video: HTMLVideoElement, path: string, signal: AbortSignal, config: Partial<HlsConfig>) {
  const { default: Hls, Events } = await import("hls.js");
  signal.throwIfAborted();
  if (!Hls.isSupported()) throw new Error("This browser has no Media Source Extensions.");
  const hls = new Hls({
    enableWorker: false,
    lowLatencyMode: false,
    backBufferLength: 30,
    ...decryption(Hls, open),
    ...config,
    xhrSetup: open,
  });
  signal.addEventListener("abort", () => hls.destroy());
  breakStartDeadlock(hls);
  hls.loadSource(urlOf(path));
  hls.attachMedia(video);
  return { hls, Events };
}

/** Preview plays a path such as /live/news/index.m3u8 or /vod/sintel/index.m3u8. Another key starts it anew. */
export function Preview({ path }: { path: string }) {
  const ref = useRef<HTMLVideoElement>(null);
  const [status, setStatus] = useState("Loading…");
  const [attempt, setAttempt] = useState(0);
  // biome-ignore lint/correctness/useExhaustiveDependencies: another attempt or a login starts it anew.
  useEffect(() => {
    const video = ref.current;
    if (!video) return;
    const stop = new AbortController();
    let timer = 0;
    attach(video, path, stop.signal, { capLevelToPlayerSize: true }).then(
      ({ hls, Events }) => {
        hls.on(Events.FRAG_CHANGED, () => {
          const size = video.videoWidth ? `${video.videoWidth}×${video.videoHeight}` : "Audio";
          const behind = hls.latestLevelDetails?.live ? `, ${duration(hls.latency)} behind the origin` : "";
          setStatus(`${size}${behind}. You are not counted as a viewer.`);
        });
        hls.on(Events.ERROR, (_, error) => {
          const { fatal, details, response } = error;
          const lock = lockOf(error);
          if (lock) return setStatus(`There is no preview. ${locks[lock]}`);
          if (!fatal) return;
          if (response?.code === 401) return setStatus("Viewers need a permission here, so log in to watch.");
          const why = response?.code === 404 ? "There is nothing to play yet" : `It does not play (${details})`;
          setStatus(`${why}. The page tries again.`);
          clearTimeout(timer);
          timer = setTimeout(() => setAttempt(attempt + 1), 3000);
        });
      },
      (e) => stop.signal.aborted || setStatus(`There is no preview. ${asError(e).message}`),
    );
    return () => {
      stop.abort();
      clearTimeout(timer);
    };
  }, [path, attempt, token.value]);
  return (
    <div class="preview stack">
      <video ref={ref} controls muted playsInline autoplay={path.startsWith("/live/")} aria-label="Preview" />
      <small>{status}</small>
    </div>
  );
}

const width = 320;
const height = 180;
const life = 30_000;
const maxPictures = 200;

/** The pictures by their paths, the oldest first. One has no image if taking it failed. */
const pictures = new Map<string, { at: number; image?: ImageBitmap }>();
let queue: Promise<unknown> = Promise.resolve();

/** forgetPicture has thumbnails take the picture at a path again. */
export const forgetPicture = (path: string) => pictures.delete(path);

token.subscribe((now) => now || pictures.clear()); // they end with the login that has read them

/** take returns an image, or a frame of a stream's smallest rendition. */
async function take(path: string, signal: AbortSignal) {
  if (!path.startsWith("/") || !path.endsWith(".m3u8")) {
    return createImageBitmap(await loadImage(path, signal), { resizeWidth: width, resizeQuality: "medium" });
  }
  const video = Object.assign(document.createElement("video"), { muted: true, playsInline: true });
  // A browser lets no page copy a frame that it has decrypted, so a thumbnail needs no licence.
  const config = {
    emeEnabled: false,
    startLevel: 0,
    liveSyncDurationCount: 1,
    maxBufferLength: 1,
    maxMaxBufferLength: 1,
  };
  const { hls, Events } = await attach(video, path, signal, config);
  hls.autoLevelCapping = 0;
  await new Promise((resolve, reject) => {
    signal.addEventListener("abort", reject);
    video.requestVideoFrameCallback(resolve);
    video.addEventListener("loadeddata", () => video.videoWidth || reject(new Error("it has no video")));
    hls.on(Events.ERROR, (_, e) => (e.fatal || e.response || e.frag?.encrypted) && reject(e.error));
  });
  return createImageBitmap(video, { resizeWidth: width, resizeQuality: "medium" });
}

/** renew takes a picture again if it is old and its canvas is in sight. */
async function renew(path: string, canvas: HTMLCanvasElement, gone: AbortSignal) {
  const { top, bottom } = canvas.getBoundingClientRect();
  const old = pictures.get(path);
  const lasts = !old?.image ? life / 6 : path.startsWith("/live/") ? life : 20 * life;
  if (gone.aborted || document.hidden || bottom <= 0 || top > innerHeight || Date.now() - (old?.at ?? 0) < lasts)
    return;
  const done = new AbortController();
  // A thumbnail that fails stays an icon: the view beside it says what is wrong with the stream.
  const image = await take(path, AbortSignal.any([gone, done.signal, AbortSignal.timeout(8000)])).catch(
    () => undefined,
  );
  done.abort();
  if (gone.aborted) return;
  pictures.delete(path);
  pictures.set(path, { at: Date.now(), image });
  for (const oldest of [...pictures.keys()].slice(0, -maxPictures)) pictures.delete(oldest);
}

/**
 * Thumbnail shows a frame of a stream, or a logo or poster, and without a path an icon. The page takes
 * one at a time. Give no path of a channel on demand, because the request would keep its input open.
 */
export function Thumbnail({ path, icon = "channel" }: { path?: string | false; icon?: IconName }) {
  const ref = useRef<HTMLCanvasElement>(null);
  useEffect(() => {
    const canvas = ref.current;
    const context = canvas?.getContext("2d");
    if (!path || !canvas || !context) return;
    const gone = new AbortController();
    let timer = 0;
    let painted: ImageBitmap | undefined;
    const paint = () => {
      const image = pictures.get(path)?.image;
      if (image === painted) return;
      painted = image;
      context.clearRect(0, 0, width, height);
      if (!image) return;
      const scale = Math.min(width / image.width, height / image.height);
      const [w, h] = [image.width * scale, image.height * scale];
      context.drawImage(image, (width - w) / 2, (height - h) / 2, w, h);
    };
    const turn = () => {
      queue = queue.then(async () => {
        await renew(path, canvas, gone.signal);
        if (gone.signal.aborted) return;
        paint();
        timer = setTimeout(turn, 1000);
      });
    };
    paint();
    turn();
    return () => {
      gone.abort();
      clearTimeout(timer);
    };
  }, [path]);
  return (
    <span class="thumbnail" aria-hidden="true">
      <Icon name={icon} />
      {path && <canvas key={path} ref={ref} width={width} height={height} />}
    </span>
  );
}
