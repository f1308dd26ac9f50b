// Thumbnails for a channel, which has no images: a hidden player decodes one segment of the smallest rendition.

import { loadHls } from "../../page/scripts.ts";
import { native } from "../../playback/playback.ts";
import { spanURL } from "../../playback/playlists.ts";
import { cmcd } from "../../playback/reports.ts";

/** Draws the first frame of a recording's second. It leaves the canvas empty if nothing was recorded then. */
async function draw(canvas: HTMLCanvasElement, url: string, second: number) {
  const video = Object.assign(document.createElement("video"), { muted: true, playsInline: true, preload: "auto" });
  const Hls = native ? undefined : await loadHls();
  // The session keeps the edge from counting a second viewer.
  const hls = Hls && new Hls({ startLevel: 0, enableWorker: false, cmcd: cmcd(["sid"]) });
  await new Promise((done) => {
    video.onloadeddata = video.onerror = done;
    setTimeout(done, 10_000);
    if (Hls) hls?.on(Hls.Events.ERROR, (_, { fatal, response }) => (fatal || response) && done(undefined));
    // The smallest rendition obeys any ceiling.
    hls?.loadSource(`${spanURL(url, second, second + 1)}?weir_cmsd=1&weir_probe=1`);
    hls?.attachMedia(video);
    if (!hls) video.src = `${spanURL(url, second, second + 1)}?weir_probe=1`;
  });
  canvas.hidden = !video.videoWidth || video.readyState < 2;
  if (!canvas.hidden) {
    canvas.height = (canvas.width * video.videoHeight) / video.videoWidth;
    canvas.getContext("2d")?.drawImage(video, 0, 0, canvas.width, canvas.height);
  }
  hls?.destroy();
  video.removeAttribute("src");
  video.load();
}

/** Returns a function that shows the frame of a Unix second. It loads one at a time, and skips to the last one wanted. */
export function frames(canvas: HTMLCanvasElement, url: () => string) {
  let wanted = 0;
  let shown = 0;
  let busy = false;
  return async (second: number) => {
    wanted = second;
    if (busy) return;
    busy = true;
    while (shown !== wanted) {
      shown = wanted;
      await draw(canvas, url(), shown).catch(() => (canvas.hidden = true));
    }
    busy = false;
  };
}
