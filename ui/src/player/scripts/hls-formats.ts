// The script hls-formats.js: the part of hls.js that converts MPEG-TS and packed audio to MP4.

export { muxConfig } from "hls.js/formats";
