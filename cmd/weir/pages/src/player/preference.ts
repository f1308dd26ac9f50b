// Whether a channel plays close to live or with a buffer against stalls.

import { signal } from "@preact/signals";

/** With "auto", the player finds the latency that the line allows. */
export type Preference = "auto" | "lowest" | "steady";

export const preference = signal<Preference>("auto");
