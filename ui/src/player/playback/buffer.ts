// What a video element has loaded.

/** Returns where the media end that the video can play from its position. */
export function bufferEnd({ buffered, currentTime }: HTMLVideoElement): number | undefined {
  for (let i = 0; i < buffered.length; i++) {
    if (buffered.start(i) <= currentTime && currentTime <= buffered.end(i)) return buffered.end(i);
  }
  return undefined;
}

/** Returns the seconds from the picture to the end of all that is loaded, across gaps in the stream. */
export function loadedAhead({ buffered, currentTime }: HTMLVideoElement): number {
  return buffered.length ? Math.max(0, buffered.end(buffered.length - 1) - currentTime) : 0;
}
