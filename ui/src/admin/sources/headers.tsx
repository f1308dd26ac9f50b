// The headers that weir sends with each request to a partner.
import { Field } from "../ui";
import type { Source } from "./parts";

export const headersText = (headers: Source["headers"] = {}) =>
  Object.entries(headers)
    .map(([name, text]) => `${name}: ${text}`)
    .join("\n");

export function HeadersField() {
  return (
    <Field
      label="Headers"
      name="headers"
      rows={2}
      hint="One on each line, such as User-Agent: Player. They are for the list, its streams, its EPG and its logos."
    />
  );
}

/** headersOf returns how the field differs from the headers that it showed, of which secret ones are masked. */
export function headersOf(lines: string, shown: Source["headers"] = {}) {
  const changes: Record<string, string> = {};
  for (const name of Object.keys(shown)) changes[name] = "";
  for (const line of lines.split("\n").filter((l) => l.trim())) {
    const colon = line.indexOf(":");
    if (colon < 0) throw new Error("Write each header as Name: value");
    const typed = line.slice(0, colon).trim();
    const name = Object.keys(shown).find((known) => known.toLowerCase() === typed.toLowerCase()) ?? typed;
    changes[name] = line.slice(colon + 1).trim();
    if (changes[name] === shown[name]) delete changes[name];
  }
  return Object.keys(changes).length > 0 ? changes : undefined;
}
