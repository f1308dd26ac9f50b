// The modules that tools/hls.js makes of the library.

declare module "hls.js/formats" {
  export const muxConfig: unknown[];
}

declare module "hls.js/interstitials" {
  import type { HlsConfig } from "hls.js";

  export const InterstitialsController: HlsConfig["interstitialsController"];
}
