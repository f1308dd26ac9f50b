// What the page and its service worker agree on. They may be of two releases.

/**
 * The cache has the page as /play/, and its files by their URLs. In both, those end in ?v=VERSION, by which the worker
 * finds them. It has an empty / if that address leads to the app.
 */
export const cacheName = (subPath: string) => `weir-app${subPath}`;

/** It ends the URLs of the files of a page that the worker has served. The worker leaves all other files alone. */
export const keptSuffix = "&kept";
