// What the views of links, revocations and changes share.
import { useState } from "preact/hooks";
import { Field, Note, type Schema, toast, type Values } from "../ui";

/** sentence turns a text of the API into one. */
export const sentence = (text: string) => `${text.charAt(0).toUpperCase()}${text.slice(1)}.`;

const day = 86400;

const periods: [string, string][] = [
  ["3600", "1 hour"],
  [String(day), "1 day"],
  [String(7 * day), "7 days"],
  [String(30 * day), "30 days"],
  [String(365 * day), "1 year"],
  [String(3650 * day), "10 years"],
  ["days", "Another number of days"],
];

/** PeriodField lets the operator choose a time. secondsOf reads it. */
export function PeriodField(props: { label: string; name: string; days: number; hint?: string }) {
  const [chosen, setChosen] = useState(String(props.days * day));
  return (
    <>
      <Field
        label={props.label}
        name={props.name}
        hint={props.hint}
        options={periods}
        value={chosen}
        onInput={setChosen}
      />
      {chosen === "days" && <Field label="Days" name="days" type="number" min={0} max={3650} step="any" required />}
    </>
  );
}

export const secondsOf = (value: Values, name: string) =>
  value(name) === "days" ? Math.round(Number(value("days")) * day) : Number(value(name));

/** report says that a revocation is in force, and what the operator should know about it. */
export function report(done: string, x: Schema<"Revocation">) {
  const late = (x.members ?? []).filter((m) => !m.applied).map((m) => m.name);
  const doubts = [
    x.unknown,
    late.length > 0 && `these edges apply it once they can be reached: ${late.join(", ")}`,
    x.unsaved && `it is not saved, so a restart forgets it: ${x.unsaved}`,
    x.warning,
  ].flatMap((text) => (text ? [sentence(text)] : []));
  toast([done, ...doubts].join(" "), doubts.length ? "warn" : "good");
}

/** Missing names the nodes whose part of a list is not shown. */
export function Missing({ nodes }: { nodes?: string[] }) {
  if (!nodes?.length) return null;
  const more = nodes.length > 3 ? `; and ${nodes.length - 3} more` : "";
  return (
    <Note tone="warn">
      This list may be incomplete. {sentence(`missing are ${nodes.slice(0, 3).join("; ")}${more}`)}
    </Note>
  );
}
