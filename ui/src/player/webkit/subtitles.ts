// Whenever a track is added to a video, WebKit chooses the subtitles by itself if the mode of any track has never
// changed. By default it then turns off those that show.

/** Changes the mode of each new track once, so that the choice stays with the page. */
export function claimSubtitles() {
  // The observer runs before WebKit chooses, unlike a listener for addtrack.
  const observer = new MutationObserver((changes) => {
    for (const node of changes.flatMap(({ addedNodes }) => [...addedNodes])) {
      if (!(node instanceof HTMLTrackElement) || node.track.mode !== "disabled") continue;
      node.track.mode = "hidden";
      node.track.mode = "disabled";
    }
  });
  // The engines add their tracks after this event.
  addEventListener("loadstart", ({ target }) => observer.observe(target as Node, { childList: true }), true);
}
