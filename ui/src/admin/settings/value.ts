// The value of a setting as text.
import type { Schema } from "../ui";

export type Setting = Schema<"Setting">;

/** itemsOf returns a value as a list, which is empty if nothing is set. */
export const itemsOf = (value: unknown): unknown[] => [value ?? []].flat().filter((item) => item !== "");

/** linesOf returns a value for people, with a line for each item of a list. */
export function linesOf(s: Setting, value: unknown) {
  if (s.type === "boolean") return [value ? "On" : "Off"];
  const lines = itemsOf(value).map((item) =>
    s.fields
      ? s.fields
          .map((f) => itemsOf((item as Record<string, unknown>)[f.name]).join(", "))
          .filter(Boolean)
          .join(": ")
      : String(item),
  );
  return lines.length ? lines : ["Not set"];
}
