// Cuts hls.js down to what the first frame of fragmented MP4 needs, and makes modules of the parts that few streams need.
// esbuild then drops all that no longer has a use. It also corrects one fault.
// The build fails if an update of hls.js defeats a pattern.

import { readFileSync } from "node:fs";

const file = "node_modules/hls.js/dist/hls.mjs";

/** The app never turns the log on. The arguments' side effects stay, and so do the messages of errors. */
const withoutLog = [/^ *(?=(this|(this\.)?(hls\.)?logger)\.(log|debug|info|warn|error)\()/gm, "/* @__PURE__ */ "];
/** The list of the formats that hls.js reads, and the statement that adds AC-3 to it. */
const formats = /^const muxConfig = \[.*?\n\}\];\n\{.*?\n\}/ms;
/** The statements that keep the writer of MP4, which only the conversion of other formats uses. */
const writer = /^_MP = MP4;.*?(?=\n\n)/ms;

/**
 * hls.js aligns two playlists by the dates of the middle segment of one and the first of the other, so any steps in the
 * dates between those move a playlist against its media. This has it compare segments that are shown at the same time.
 */
const alignedAtOneDate = [
  "frag = findFirstFragWithCC(fragments, refFrag.cc)",
  `const middle = refFrag.programDateTime + 500 * refFrag.duration;
    frag = fragments.find((f) => f && f.cc === refFrag.cc && f.endProgramDateTime > middle) || findFirstFragWithCC(fragments, refFrag.cc)`,
];

/** The replacements that make each module. */
const modules = {
  "hls.js": [
    withoutLog,
    alignedAtOneDate,
    // The app's previews are images, so it never loads I-frames.
    ["iframeController: IFrameController", "iframeController: undefined"],
    ["chunkMeta.iframe && initSegmentData && TSDemuxer.probe(", "false && ("],
    ["interstitialsController: InterstitialsController", "interstitialsController: undefined"],
    [formats, "export const muxConfig = [{ demux: MP4Demuxer, remux: PassThroughRemuxer }];"],
    [writer, ""],
  ],
  "hls.js/formats": [
    withoutLog,
    [/\{\n {2}demux: MP4Demuxer,.*?\}, /s, ""],
    ["muxConfig.splice(2,", "muxConfig.splice(1,"],
    [/^class Transmuxer .*/ms, "export { muxConfig };"],
  ],
  "hls.js/interstitials": [
    withoutLog,
    [/^const hlsDefaultConfig .*/ms, "export { InterstitialsController };"],
    ["EMEController.CDMCleanupPromise = void 0;", ""],
    [formats, ""],
    [writer, ""],
  ],
};

function replace(text, [pattern, replacement]) {
  const replaced = text.replace(pattern, replacement);
  if (replaced === text) throw new Error(`${file} no longer has ${pattern}`);
  return replaced;
}

/** Returns the code of one of those modules. */
export const sourceOf = (name) => modules[name].reduce(replace, readFileSync(file, "utf8"));

/** The plugin of esbuild that provides those modules. */
export const hlsInParts = {
  name: "hls",
  setup(bundler) {
    bundler.onResolve({ filter: /^hls\.js/ }, ({ path }) => ({ path, namespace: "hls" }));
    bundler.onLoad({ filter: /./, namespace: "hls" }, ({ path }) => ({ contents: sourceOf(path) }));
  },
};
