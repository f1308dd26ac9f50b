// Marks the focus in Media Chrome's menus, whose items lie in shadow trees. `::part():focus` would crash Chromium 79.

import { MediaChromeMenuItem } from "media-chrome/dist/menu/media-chrome-menu-item.js";

/** screen.css has the colours. */
const style = `<style>:host(:focus) {
  --media-icon-color: var(--focused-item-ink);
  color: var(--focused-item-ink);
  background: var(--focused-item-surface);
}</style>`;

const template = MediaChromeMenuItem.getTemplateHTML.bind(MediaChromeMenuItem);
MediaChromeMenuItem.getTemplateHTML = (attributes) => template(attributes) + style;
