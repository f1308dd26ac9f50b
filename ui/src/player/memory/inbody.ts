import type { Path } from "../service/api.ts";

/**
 * Returns a path whose parameters `get` sends in the body of a POST. That is for all that follows from a history, since
 * proxies and CDNs log URLs. They stand where a fragment would, which no browser sends, whichever release main.js is of.
 */
export const inBody = <T>(path: Path<T>): Path<T> => path.replace("?", "#");
