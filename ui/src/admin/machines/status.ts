// What the overview and the machines both read.
import { useState } from "preact/hooks";
import { api, format, has, ifServed, node, type Schema, usePoll } from "../ui";

/** useOrigins polls the origins of admin.origins, and less often when their lists of channels are long. */
export function useOrigins() {
  const [long, setLong] = useState(false);
  const configured = has("edge") && !!(node.value.origin || node.value.origin_error);
  const poll = usePoll(
    (signal) => configured && api.GET("/api/v1/origins", { signal }),
    [configured],
    long ? 30_000 : 3000,
  );
  if (!long && poll.data?.origins.some((o) => o.channels.length > 200)) setLong(true);
  return poll;
}

export const useMachines = () => usePoll((signal) => api.GET("/api/v1/machines", { signal }), [], 3000);

/** warningsOf returns why a node is not ready, and what else is wrong with it. */
export const warningsOf = (status?: Schema<"Status">) => [
  ...(status?.reasons ?? []).map((reason) => `Not ready: ${reason}`),
  ...(status?.warnings ?? []),
];

export const peerTone = ({ state }: Schema<"PeerStatus">) =>
  state === "in_sync" ? "good" : state === "away" ? "bad" : "warn";

export function peerDetail({ state, since, behind }: Schema<"PeerStatus">) {
  const more = behind.length > 2 ? ` and ${format.count(behind.length - 2)} more` : "";
  if (behind.length) return `behind with ${behind.slice(0, 2).join(", ")}${more}`;
  return since && `${state === "away" ? "for" : "connected for"} ${format.since(since)}`;
}

export const useFleet = (served: boolean) =>
  usePoll((signal) => served && ifServed(api.GET("/api/v1/fleet", { signal })), [served], 5000);
