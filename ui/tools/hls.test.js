import assert from "node:assert/strict";
import { test } from "node:test";
import { sourceOf } from "./hls.js";

const source = `${sourceOf("hls.js")}\nexport { alignMediaPlaylistByPDT };`;
const { alignMediaPlaylistByPDT } = await import(
  `data:text/javascript;base64,${Buffer.from(source).toString("base64")}`
);

/** A playlist of 15 segments of 2 s from a number on, whose dates step back by 0.1 s at each segment. */
function playlistFrom(first) {
  const fragments = Array.from({ length: 15 }, (_, i) => {
    const programDateTime = 1.8e12 + 1900 * (first + i);
    return {
      cc: 0,
      start: 2 * i,
      duration: 2,
      programDateTime,
      endProgramDateTime: programDateTime + 2000,
      setStart(seconds) {
        this.start = seconds;
      },
    };
  });
  return { fragments, hasProgramDateTime: true, startCC: 0, endCC: 0, totalduration: 30 };
}

// A viewer who started then loaded earlier segments again, and stalled soon after the first frame.
test("steps in the dates do not move a playlist against its media", () => {
  for (const first of [0, 1, 3]) {
    const playlist = playlistFrom(first);
    alignMediaPlaylistByPDT(playlist, playlistFrom(0), { log() {} });
    assert.equal(playlist.fragments[0].start, 2 * first);
  }
});
