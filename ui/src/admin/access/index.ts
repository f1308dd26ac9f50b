export { Changes } from "./changes";
export { LinkPanel } from "./LinkPanel";
export { Links } from "./links";
