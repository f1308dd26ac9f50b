import { useState } from "preact/hooks";
import { Action, api, body, Field, has, type Submit, toast } from "../ui";

const scopes = {
  channel: "A channel",
  url: "A URL",
  prefix: "A path and all below it",
  tag: "A tag",
  everything: "Everything",
};

const labels: Record<string, string> = { channel: "Channel", url: "URL", prefix: "Path", tag: "Tag" };

const purge: Submit = async (value) => {
  const scope = value("scope");
  if (scope === "everything" && value(scope) !== scope)
    throw new Error("Type “everything” to purge all that the edges have.");
  const request = { [scope]: scope === "everything" || value(scope), soft: !!value("soft") };
  const { members, warning } = await body(api.POST("/api/v1/purge", { body: request }));
  const late = members.filter((m) => !m.applied).map((m) => m.name);
  const text = [
    `Purged on ${members.length - late.length} of ${members.length} edges.`,
    late.length && `Not yet on ${late.join(", ")}.`,
    warning,
  ];
  toast(text.filter(Boolean).join(" "), late.length || warning ? "warn" : "good");
};

/** PurgeButton purges the edges' caches, by default of a channel. A node that is no edge shows nothing. */
export function PurgeButton({ channel }: { channel?: string }) {
  if (!has("edge")) return null;
  return (
    <Action label="Purge…" title="Purge the caches" verb="Purge" danger submit={purge}>
      <PurgeFields channel={channel} />
    </Action>
  );
}

function PurgeFields({ channel }: { channel?: string }) {
  const [scope, setScope] = useState("channel");
  return (
    <>
      <p>All edges remove this from their caches, and fetch it again from the origins.</p>
      <Field label="What" name="scope" options={scopes} value={scope} onInput={setScope} />
      <Field
        key={scope}
        label={labels[scope] ?? "Type “everything”"}
        name={scope}
        initial={scope === "channel" ? channel : ""}
        required
      />
      <Field label="Only mark it as stale" name="soft" type="checkbox" />
    </>
  );
}
