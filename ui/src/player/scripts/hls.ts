// The script hls.js, which `loadHls` loads. It reads fragmented MP4, and loads hls-formats.js for any other segment.

import Hls, { FetchLoader, type Fragment, muxConfig } from "hls.js";
import type * as Formats from "./hls-formats.ts";

declare module "hls.js" {
  /** The formats that hls.js reads. tools/hls.js exports them. */
  export const muxConfig: unknown[];
}

let loadFormats: (() => Promise<typeof Formats>) | undefined;
const hasFormats = () => muxConfig.length > 1;

async function addFormats() {
  // Pages other than the app's may use this script, and have no main.js.
  const { loadPart } = await import("../page/scripts.ts");
  loadFormats ??= loadPart<typeof Formats>("hls-formats");
  const formats = await loadFormats();
  if (!hasFormats()) muxConfig.push(...formats.muxConfig);
}

/** MPEG-TS seldom has an init section, which then begins with its sync byte. Packed audio has none. */
const isMP4 = ({ initSegment }: Fragment) => !!initSegment?.data && initSegment.data[0] !== 0x47;

/** A private member of hls.js's controllers of streams. They read a segment only when its promise is fulfilled. */
const controller: { loadInitSegmentIfNeeded(segment: Fragment): Promise<unknown> | undefined } = Object.getPrototypeOf(
  Hls.DefaultConfig.streamController.prototype,
);
const { loadInitSegmentIfNeeded } = controller;
controller.loadInitSegmentIfNeeded = function (segment) {
  const loading = loadInitSegmentIfNeeded.call(this, segment);
  if (hasFormats() || segment.type === "subtitle") return loading;
  const prepare = () => (isMP4(segment) ? undefined : addFormats());
  return loading ? loading.then(prepare) : prepare();
};

Object.assign(Hls, { FetchLoader });
Object.assign(window, { Hls });
