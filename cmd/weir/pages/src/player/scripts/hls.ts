// The script hls.js, which `loadHls` loads.

import Hls from "hls.js";

Object.assign(window, { Hls });
