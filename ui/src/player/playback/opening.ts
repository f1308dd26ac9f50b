// Finds the media with which a channel opens on a weak line, so that the page can request them while hls.js loads.

import { startOnWeakLine } from "./latency.ts";

/**
 * The bits a second for which the pieces are sized. The audio's piece comes first, and so is short. It has to last
 * until its rest has come, behind the video's piece. That one should have the key frame, which may be large.
 */
const pieceRatesOf = (variant: number) => ({ audio: 48_000, video: 0.45 * variant });

/** The URLs with which a track starts, and how many bytes of the segment to request. */
export interface Opening {
  init: string;
  segment: string;
  bytes: number;
}

export interface Playlist {
  url: string;
  text: string;
}

/**
 * Returns the init sections and the first pieces of the segments with which a variant starts, audio first. It returns
 * nothing unless those segments consist of parts, which can be played one by one.
 */
export function openingOf(bitrate: number, main: Playlist, audio?: Playlist): Opening[] {
  const { segments, edge, target } = read(main);
  const position = edge - startOnWeakLine(target, edge);
  const first = segments.find(({ end }) => end > position);
  if (!first) return [];
  const firstAudio = audio && read(audio).segments.find(({ number }) => number === first.number);
  const rates = pieceRatesOf(bitrate);
  const open = (segment: Segment | undefined, rate: number) =>
    segment?.init ? [{ init: segment.init, segment: segment.url, bytes: Math.ceil((rate * target) / 8) }] : [];
  return [...open(firstAudio, rates.audio), ...open(first, rates.video)];
}

interface Segment {
  number: number;
  /** The seconds from the playlist's start. */
  end: number;
  url: string;
  /** The URL of its init section. A gap has none. */
  init: string | undefined;
}

function read({ url, text }: Playlist) {
  const numberIn = (tag: string) => Number(new RegExp(`^#EXT-X-${tag}:(\\d+)`, "m").exec(text)?.[1] ?? 0);
  const isPlain = text.includes("#EXT-X-PART-INF") && !/^#EXT-X-(KEY|BYTERANGE|DEFINE|ENDLIST)/m.test(text);
  const sequence = numberIn("MEDIA-SEQUENCE");
  const segments: Segment[] = [];
  let map: string | undefined;
  let isGap = false;
  let end = 0;
  let edge = 0; // with the parts after the last segment
  for (const line of isPlain ? text.split(/\r?\n/) : []) {
    if (line.startsWith("#EXT-X-MAP:")) {
      map = new URL(/URI="([^"]*)"/.exec(line)?.[1] ?? "", url).href;
    } else if (line.startsWith("#EXT-X-PART:")) {
      edge += Number(/DURATION=([\d.]+)/.exec(line)?.[1]);
    } else if (line.startsWith("#EXTINF:")) {
      end += Number.parseFloat(line.slice("#EXTINF:".length));
      edge = end;
    } else if (line === "#EXT-X-GAP") {
      isGap = true;
    } else if (line && !line.startsWith("#")) {
      segments.push({
        number: sequence + segments.length,
        end,
        url: new URL(line, url).href,
        init: isGap ? undefined : map,
      });
      isGap = false;
    }
  }
  return { segments, edge, target: numberIn("TARGETDURATION") };
}
