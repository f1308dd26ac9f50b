// The script failover.js, which only the pages of a cluster load.

import { follow } from "../failover/follow.ts";
import { repeat } from "../failover/repeat.ts";
import type { Follower } from "../playback/playback.ts";
import type { Repeater } from "../service/site.ts";

export { follow, repeat };

({ follow, repeat }) satisfies Follower & Repeater;
