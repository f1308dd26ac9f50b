// What the node has, and what the operator may do there.
import { computed, signal } from "@preact/signals";
import type { Schema } from "./api";

/** described is the latest response to GET /node. The shell keeps it up to date, and shows no view before it. */
export const described = signal<Schema<"Node">>();

export const node = computed(() => {
  if (!described.value) throw new Error("BUG: a view is shown before the node has responded");
  return described.value;
});

/** unreachable is true while the shell's banner says so. */
export const unreachable = signal(false);

export const has = (part: "origin" | "edge") => node.value.parts.includes(part);

/** readOnly is false for a reader who has not logged in yet: their first change opens the login dialog. */
export const readOnly = computed(() => {
  const { login, caller } = node.value;
  return !login || (caller.name !== "" && caller.read_only);
});
