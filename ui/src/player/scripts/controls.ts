// The script controls.js: the elements of Media Chrome that the player uses, and all else that lies over the picture.

import "media-chrome/dist/media-controller.js";
import "media-chrome/dist/media-airplay-button.js";
import "media-chrome/dist/media-control-bar.js";
import "media-chrome/dist/media-fullscreen-button.js";
import "media-chrome/dist/media-keyboard-shortcuts-dialog.js";
import "media-chrome/dist/media-live-button.js";
import "media-chrome/dist/media-loading-indicator.js";
import "media-chrome/dist/media-mute-button.js";
import "media-chrome/dist/media-pip-button.js";
import "media-chrome/dist/media-play-button.js";
import "media-chrome/dist/media-preview-chapter-display.js";
import "media-chrome/dist/media-preview-thumbnail.js";
import "media-chrome/dist/media-preview-time-display.js";
import "media-chrome/dist/media-time-display.js";
import "media-chrome/dist/media-time-range.js";
import "media-chrome/dist/media-tooltip.js";
import "media-chrome/dist/media-volume-range.js";
import "media-chrome/dist/menu/media-chrome-menu.js";
import "media-chrome/dist/menu/media-chrome-menu-button.js";
import "media-chrome/dist/menu/media-chrome-menu-item.js";
import "media-chrome/dist/menu/media-audio-track-menu.js";
import "media-chrome/dist/menu/media-audio-track-menu-button.js";
import "media-chrome/dist/menu/media-captions-menu.js";
import "media-chrome/dist/menu/media-captions-menu-button.js";
import "media-chrome/dist/menu/media-rendition-menu.js";
import "media-chrome/dist/menu/media-rendition-menu-button.js";
import "../watch/screen/menus.ts";
import "../watch/screen/screen.css";
import { guardScreen } from "../remote/saver.ts";
import { registerKeys } from "../remote/tizen.ts";
import { updateCookie } from "../service/cookie.ts";

export { translateControls } from "../watch/screen/labels.ts";
export { EventNotice } from "../watch/screen/notice.tsx";
export { EmbeddedScreen, Screen } from "../watch/screen/screen.tsx";

registerKeys();
guardScreen();
updateCookie(); // A viewer who logs in for a title may never browse.
