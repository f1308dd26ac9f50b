// The script hls.js, which `loadHls` loads.

import Hls, { FetchLoader } from "hls.js";

Object.assign(Hls, { FetchLoader });
Object.assign(window, { Hls });
