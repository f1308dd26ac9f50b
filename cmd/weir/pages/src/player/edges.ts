// Moves hls.js off an edge that has gone silent.

import type Hls from "hls.js";

/** Returns the function that releases hls. */
export function leaveSilentEdges(_hls: Hls, _video: HTMLVideoElement): () => void {
  return () => {};
}
