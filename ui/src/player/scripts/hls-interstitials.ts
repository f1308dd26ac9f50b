// The script hls-interstitials.js: the part of hls.js that plays interstitials.

export { InterstitialsController } from "hls.js/interstitials";
