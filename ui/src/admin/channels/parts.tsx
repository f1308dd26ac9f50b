// What the views of channels share.
import { api, Badge, body, Card, ChangeButton, Empty, has, href, node, type Schema, type Tone, toast } from "../ui";

export type Channel = Schema<"Channel">;

export const statuses: Record<NonNullable<Channel["status"]>, [title: string, tone: Tone]> = {
  live: ["Live", "good"],
  failing: ["No signal", "bad"],
  waiting: ["Waiting", "info"],
  idle: ["On demand", "dim"],
  stopped: ["Stopped", "dim"],
  ended: ["Ended", "dim"],
  removed: ["Deleted", "dim"],
};

/** isRestored is true for a deleted channel that a snapshot has brought back, until its former media have expired. */
export const isRestored = (c: Channel) => c.status === "removed" && !!c.encoder;

export function Status({ of }: { of: Channel }) {
  if (isRestored(of)) return <Badge tone="info">restored</Badge>;
  const [title, tone] = statuses[of.status ?? "waiting"];
  return <Badge tone={tone}>{title.toLowerCase()}</Badge>;
}

export const back = { title: "Channels", href: href(["channels"]) };
export const titleOf = (c: Channel) => c.title ?? c.channel;
export const at = (channel: string) => ({ params: { path: { channel } } });
export const pathOf = (c: Channel) => `/live/${c.channel}/index.m3u8`;
export const hasChannels = () => has("origin") || node.value.parts.includes("encoder");

/** isPushed is true where an encoder sends the channel: to the input publish, or by HTTP if it has no inputs. */
export const isPushed = (c: Channel) =>
  !c.schedule && (!c.encoder || c.encoder.inputs.some((i) => i.input === "publish"));

export const inputName = (input: string) =>
  ({ publish: "An encoder pushes", slate: "Slate", test: "Test pattern" })[input] ?? input;

/** done returns the text of a toast, after one for the response's warning. */
export async function done(request: Promise<{ data?: Channel }>, what: string) {
  const c = await body(request);
  if (c.warning) toast(c.warning, "warn");
  return `${titleOf(c)} is ${what}.`;
}

export function Start({ of }: { of: Channel }) {
  const start = () => done(api.POST("/api/v1/channels/{channel}/start", at(of.channel)), "started");
  return (
    <ChangeButton icon="play" onClick={start}>
      Start
    </ChangeButton>
  );
}

export function NoOrigin({ what }: { what: string }) {
  return (
    <Card>
      <Empty icon="machine" title={`The origins have the ${what}`}>
        {node.value.origin_error ?? (
          <>
            To see and edit them here, set <code>admin.origins</code> on this edge, or open the page of an origin.
          </>
        )}
      </Empty>
    </Card>
  );
}
