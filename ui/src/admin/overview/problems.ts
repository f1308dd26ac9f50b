// Everything that needs an operator's attention, with one entry for each cause and a link to where they can look into it.
import { format, href, type Schema } from "../ui";
import { stallTone } from "../viewers/quality";

export type Problem = { about: string; text: string; href: string };

const machines = href(["machines"]);

/** affected names the one channel or machine that has a problem, or the first of many. */
function affected(kind: string, names: string[], count = names.length) {
  const first = names.slice(0, 3);
  const more = count > first.length ? ` and ${format.count(count - first.length)} more` : "";
  return count === 1 ? first.join() : `${format.plural(count, kind)} (${first.join(", ")}${more})`;
}

/** merged makes one problem of those that have the same text, with a link to `all`. */
function merged(kind: string, all: string, problems: Problem[]): Problem[] {
  const texts = new Set(problems.map((p) => p.text));
  return [...texts].flatMap((text) => {
    const same = problems.filter((p) => p.text === text);
    const names = same.map((p) => p.about);
    return same.length === 1 ? same : [{ about: affected(kind, names), text, href: all }];
  });
}

export function machineProblems(
  node: Schema<"Node">,
  all?: Schema<"Machines">,
  origins: Schema<"OriginReport">[] = [],
): Problem[] {
  const unready = (status?: Schema<"Status">) => (status?.reasons ?? []).map((reason) => `Not ready: ${reason}`);
  const of = (about: string, texts: string[]) => texts.map((text) => ({ about, text, href: machines }));
  return [
    ...of(node.name || "This node", unready(node.status)),
    ...(all?.problems ?? []).flatMap((p) => of(affected("machine", p.names, p.count), [p.text])),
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
    about: affected("channel", p.names.map(title), p.count),
    text: p.text,
    href: p.count === 1 ? href(["channels", ...p.names]) : href(["channels"], { state: "problem" }),
  }));
}

export function viewerProblems(viewers?: Schema<"Viewers">): Problem[] {
  const { edges = [], channels = [] } = viewers ?? {};
  const uncounted = edges
    .filter((e) => e.error)
    .map((e) => ({ about: e.edge, text: `Its viewers are not counted: ${e.error}`, href: machines }));
  const stalled = channels.filter((c) => c.quality.stalling > 1 && stallTone(c.quality) === "bad");
  const sum = (field: "stalling" | "reporting") => format.count(stalled.reduce((n, c) => n + c.quality[field], 0));
  const text = `${sum("stalling")} of ${sum("reporting")} players stall.`;
  const stalls = stalled.map(({ channel }) => ({
    about: channel,
    text,
    href: href(["viewers"], { channel, tab: "edges" }),
  }));
  return [
    ...merged("edge", machines, uncounted),
    ...merged("channel", href(["viewers"], { sort: "stalling" }), stalls),
  ];
}
