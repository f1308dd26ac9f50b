// The script controls.js, which `loadControls` loads.

import "media-chrome";
import "media-chrome/menu";
