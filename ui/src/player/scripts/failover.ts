// The script failover.js, which only the pages of a cluster load.

export { follow } from "../failover/follow.ts";
export { repeat } from "../failover/repeat.ts";
