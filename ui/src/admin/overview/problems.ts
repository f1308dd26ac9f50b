// Everything that needs an operator's attention, with one entry for each cause and a link to where they can look into it.
import { format, href, type Schema } from "../ui";
import { stallTone } from "../viewers/quality";

/** The id is made of a code and a subject, and is the same for problems that share a line. */
export type Problem = { id: string; about: string; text: string; href: string };

const machines = href(["machines"]);

const idOf = (p: Schema<"Problem">) => [p.code, p.subject, p.names[0]].join(" ");

/** affected names the one channel or machine that has a problem, or the first of many. */
function affected(kind: string, names: string[], count = names.length) {
  const first = names.slice(0, 3);
  const more = count > first.length ? ` and ${format.count(count - first.length)} more` : "";
  return count === 1 ? first.join() : `${format.plural(count, kind)} (${first.join(", ")}${more})`;
}

/** merged makes one problem of those that have the same id, with a link to `all`. */
function merged(kind: string, all: string, problems: Problem[]): Problem[] {
  return problems.flatMap((first) => {
    const same = problems.filter((p) => p.id === first.id);
    if (same[0] !== first) return [];
    const names = same.map((p) => p.about);
    return same.length === 1 ? same : [{ ...first, about: affected(kind, names), href: all }];
  });
}

export function machineProblems(
  node: Schema<"Node">,
  all?: Schema<"Machines">,
  origins: Schema<"OriginReport">[] = [],
): Problem[] {
  const unready = (status?: Schema<"Status">) => (status?.reasons ?? []).map((reason) => `Not ready: ${reason}`);
  const of = (about: string, texts: string[]) =>
    texts.map((text, i) => ({ id: `node_not_ready ${about} ${i}`, about, text, href: machines }));
  return [
    ...of(node.name || "This node", unready(node.status)),
    ...(all?.problems ?? []).map((p) => ({
      id: idOf(p),
      about: affected("machine", p.names, p.count),
      text: p.text,
      href: machines,
    })),
    ...origins.flatMap((o) => of(format.host(o.origin), o.error ? [o.error] : unready(o.status))),
  ];
}

/** differences names the channels that are live on one origin, and not on another. */
export function differences(origins: Schema<"OriginReport">[] = []): Problem[] {
  const reachable = origins.filter((o) => !o.error);
  const live = new Set(reachable.flatMap((o) => o.channels.filter((c) => c.state === "live").map((c) => c.channel)));
  const each = reachable.flatMap((o) => {
    const states = new Map(o.channels.map((c) => [c.channel, c.state]));
    return [...live]
      .filter((name) => states.get(name) !== "live")
      .map((name) => ({
        id: `channel_differs ${o.origin} ${states.get(name)}`,
        about: name,
        text: `It is ${states.get(name) ?? "missing"} on ${format.host(o.origin)}, and live on another origin.`,
        href: href(["channels", name]),
      }));
  });
  return merged("channel", href(["channels"]), each);
}

export function channelProblems(list?: Schema<"Channels">): Problem[] {
  const channels = list?.channels ?? [];
  const title = (name: string) => channels.find((c) => c.channel === name)?.title ?? name;
  return (list?.problems ?? []).map((p) => ({
    id: idOf(p),
    about: affected("channel", p.names.map(title), p.count),
    text: p.text,
    href: p.count === 1 ? href(["channels", ...p.names]) : href(["channels"], { state: "problem" }),
  }));
}

export function viewerProblems(viewers?: Schema<"Viewers">): Problem[] {
  const { edges = [], channels = [] } = viewers ?? {};
  const uncounted = edges
    .filter((e) => e.error)
    .map((e) => ({
      id: "viewers_uncounted",
      about: e.edge,
      text: `Its viewers are not counted: ${e.error}`,
      href: machines,
    }));
  const stalled = channels.filter((c) => c.quality.stalling > 1 && stallTone(c.quality) === "bad");
  const sum = (field: "stalling" | "reporting") => format.count(stalled.reduce((n, c) => n + c.quality[field], 0));
  const text = `${sum("stalling")} of ${sum("reporting")} players stall.`;
  const stalls = stalled.map(({ channel }) => ({
    id: "players_stall",
    about: channel,
    text,
    href: href(["viewers"], { channel, tab: "edges" }),
  }));
  return [
    ...merged("edge", machines, uncounted),
    ...merged("channel", href(["viewers"], { sort: "stalling" }), stalls),
  ];
}
