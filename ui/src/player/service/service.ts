// What the operator says of their service: its identity, and what it offers.

import { signal } from "@preact/signals";
import { setKeepsHistory } from "../memory/memory.ts";
import { stopSync } from "../memory/sync.ts";
import { accentOf } from "../page/colour.ts";
import { apiRoot, type Schema } from "./api.ts";
import { subPath } from "./link.ts";
import { isTransient, problemOf, request, waitAfter } from "./problem.ts";
import { jittered } from "./retry.ts";

/** It is undefined until the edge has responded, and empty if that does not describe the service. */
export const service = signal<Partial<Schema<"Service">> | undefined>(undefined);

/** The seconds by which the device's clock is behind the edge's. */
let skew = 0;

/** Returns the edge's time in Unix seconds. Many televisions have a wrong clock. */
export const now = () => Date.now() / 1000 + skew;

/** Reads the service, until the edge responds, and gives the page its colour. */
export async function loadService() {
  try {
    const read: Schema<"Service"> = await (await request(`${location.origin}${subPath}${apiRoot}service`)).json();
    skew = read.time - Date.now() / 1000;
    for (const [name, colour] of Object.entries(accentOf(read.colour))) {
      document.documentElement.style.setProperty(name, colour);
    }
    setKeepsHistory(read.history);
    if (!read.profiles) stopSync();
    service.value = read;
  } catch (error) {
    service.value ??= {};
    if (isTransient(problemOf(error))) setTimeout(loadService, 1000 * (waitAfter(error) || jittered(5)));
  }
}
