import type { ComponentType } from "preact";
import { Empty, has, param, Tabs, View } from "../ui";
import { Shared } from "./shared";
import { Traces } from "./traces";

/** The tabs, by the value of the param `tab`. */
const parts: Record<string, { title: string; part: ComponentType }> = {
  "": { title: "Shared accounts", part: Shared },
  traces: { title: "Trace a restream", part: Traces },
};

/** Piracy finds the accounts that are shared or restreamed. */
export function Piracy() {
  if (!has("origin")) {
    return (
      <View title="Piracy">
        <Empty icon="lock" title="This node has no subscribers">
          Origins keep them. Open the page of an origin, or set admin.origins on this edge.
        </Empty>
      </View>
    );
  }
  const Part = parts[param("tab")]?.part ?? Shared;
  return (
    <View title="Piracy" about="weir shows the evidence, and you decide. It suspends nobody by itself.">
      <Tabs tabs={Object.fromEntries(Object.entries(parts).map(([tab, { title }]) => [tab, title]))} />
      <Part />
    </View>
  );
}
