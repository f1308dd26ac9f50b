// Cuts hls.js down to what the first frame of fragmented MP4 needs, and makes modules of the parts that few streams need.
// esbuild then drops all that no longer has a use. The build fails if an update of hls.js defeats a pattern.

import { readFileSync } from "node:fs";

const file = "node_modules/hls.js/dist/hls.mjs";

/** The app never turns the log on. The arguments' side effects stay, and so do the messages of errors. */
const withoutLog = [/^ *(?=(this|(this\.)?(hls\.)?logger)\.(log|debug|info|warn|error)\()/gm, "/* @__PURE__ */ "];
/** The list of the formats that hls.js reads, and the statement that adds AC-3 to it. */
const formats = /^const muxConfig = \[.*?\n\}\];\n\{.*?\n\}/ms;
/** The statements that keep the writer of MP4, which only the conversion of other formats uses. */
const writer = /^_MP = MP4;.*?(?=\n\n)/ms;

/** The replacements that make each module. */
const modules = {
  "hls.js": [
    withoutLog,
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

/** The plugin of esbuild that provides those modules. */
export const hlsInParts = {
  name: "hls",
  setup(bundler) {
    bundler.onResolve({ filter: /^hls\.js/ }, ({ path }) => ({ path, namespace: "hls" }));
    bundler.onLoad({ filter: /./, namespace: "hls" }, ({ path }) => ({
      contents: modules[path].reduce(replace, readFileSync(file, "utf8")),
    }));
  },
};
