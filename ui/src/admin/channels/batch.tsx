// Selecting channels in the list, and changing or deleting all of them at once.
import { useState } from "preact/hooks";
import { Action, api, body, ChangeButton, Field, format, type Schema, type Submit, toast } from "../ui";
import { type Channel, titleOf } from "./parts";

type Filter = { q: string; state?: string };
type Selection = { names: Set<string>; set: (names: Iterable<string>) => void };

/** useSelection keeps a selection over all pages of a list. Another filter clears it, since it would hide its channels. */
export function useSelection(filter: Filter): Selection {
  const key = JSON.stringify([filter.q, filter.state]);
  const [state, setState] = useState({ key, names: new Set<string>() });
  if (state.key !== key) setState({ key, names: new Set() });
  return {
    names: state.key === key ? state.names : new Set(),
    set: (names) => setState({ key, names: new Set(names) }),
  };
}

export function Select({ of: c, selection: { names, set } }: { of: Channel; selection: Selection }) {
  const checked = names.has(c.channel);
  const toggle = () => set(checked ? [...names].filter((name) => name !== c.channel) : [...names, c.channel]);
  return <input type="checkbox" aria-label={`Select ${titleOf(c)}`} checked={checked} onChange={toggle} />;
}

const channels = (n: number) => (n === 1 ? "1 channel" : `${format.count(n)} channels`);

/** send applies a change to the selection, and leaves those channels selected that refuse it. */
async function send(selection: Selection, change: Omit<Schema<"ChannelBatch">, "channels">, what: string) {
  const result = await body(
    api.POST("/api/v1/channels-batch", { body: { ...change, channels: [...selection.names] } }),
  );
  const refused = Object.entries(result.refused ?? {});
  const why = `${channels(refused.length)} could not be ${what}. ${refused[0]?.join(": ")}`;
  if (!result.done) throw new Error(why);
  if (refused.length) toast(why, "bad");
  for (const warning of result.warnings ?? []) toast(warning, "warn");
  selection.set(refused.map(([name]) => name));
  return `${channels(result.done)} ${result.done === 1 ? "is" : "are"} ${what}.`;
}

/** BatchTools selects all channels that match a filter, and has the actions on the selection. */
export function BatchTools({ selection, filter, total }: { selection: Selection; filter: Filter; total: number }) {
  const { size } = selection.names;
  async function selectAll() {
    const query = { q: filter.q, state: filter.state };
    const all = await body(api.GET("/api/v1/channels", { params: { query } }));
    selection.set(all.channels.map((c) => c.channel));
  }
  return (
    <>
      {size < total && (
        <ChangeButton kind="quiet" onClick={selectAll}>
          Select all {format.count(total)}
        </ChangeButton>
      )}
      {size > 0 && (
        <>
          <span role="status">{format.count(size)} selected</span>
          <Change selection={selection} />
          <Action
            label="Delete…"
            icon="remove"
            title={`Delete ${channels(size)}?`}
            verb={`Delete ${channels(size)}`}
            danger
            submit={() => send(selection, { remove: true }, "deleted")}
          >
            <p>
              Viewers lose them at once. Their settings, DVRs and archives are deleted. Their recordings and stream keys
              stay.
            </p>
          </Action>
          <button type="button" class="quiet" onClick={() => selection.set([])}>
            Select none
          </button>
        </>
      )}
    </>
  );
}

const unchanged = { "": "Unchanged" };
const ladders = {
  ...unchanged,
  copy: "As it arrives",
  "1080p": "Up to 1080p",
  "720p": "Up to 720p",
  "480p": "Up to 480p",
};

function Change({ selection }: { selection: Selection }) {
  const some = channels(selection.names.size);
  const submit: Submit = async (value, data) => {
    if (![...data.keys()].some(value)) throw new Error("Choose what to change.");
    const flag = (name: string) => (value(name) ? value(name) === "yes" : undefined);
    const group = (name: string) => (value(name) ? [value(name)] : undefined);
    const settings = { on_air: flag("on_air"), on_demand: flag("on_demand"), ladder: value("ladder") || undefined };
    const change = { settings, hidden: flag("hidden"), add_tags: group("add_tags"), remove_tags: group("remove_tags") };
    return send(selection, change, "changed");
  };
  return (
    <Action label="Change…" title={`Change ${some}`} verb={`Change ${some}`} submit={submit}>
      <div class="fields">
        <Field name="add_tags" label="Add to the group" />
        <Field name="remove_tags" label="Remove from the group" hint="A package that sells this group loses them." />
      </div>
      <div class="fields">
        <Field name="hidden" label="In viewers' lists" options={{ ...unchanged, no: "Shown", yes: "Hidden" }} />
        <Field name="on_air" label="On air" options={{ ...unchanged, yes: "Started", no: "Stopped" }} />
      </div>
      <div class="fields">
        <Field name="on_demand" label="Inputs are read" options={{ ...unchanged, yes: "On demand", no: "Always" }} />
        <Field name="ladder" label="Renditions" options={ladders} hint="A ladder encodes each channel that is open." />
      </div>
    </Action>
  );
}
