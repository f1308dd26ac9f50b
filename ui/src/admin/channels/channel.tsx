// The view of one channel.

import { useState } from "preact/hooks";
import { LinkPanel } from "../access";
import { EncryptionCard } from "../access/encryption";
import { RightsCard } from "../access/rights";
import { ChannelEPG } from "../epg/ChannelEPG";
import { MoveChannel, PurgeButton } from "../machines";
import { ReportLink } from "../reports/link";
import { ScheduleEditor } from "../schedules/ScheduleEditor";
import {
  Action,
  ApiError,
  api,
  Badge,
  body,
  Card,
  ChangeButton,
  Empty,
  Failure,
  Field,
  format,
  go,
  has,
  Loaded,
  Note,
  node,
  now,
  Owned,
  Preview,
  param,
  type Schema,
  type Submit,
  Tabs,
  toast,
  usePoll,
  View,
} from "../ui";
import { ChannelViewers } from "../viewers";
import { Details, Encoders, Inputs, Outputs, Renditions } from "./details";
import { EventCard, endOf, isAhead, isOffAir } from "./event";
import { FeedPreview } from "./feed";
import { EditChannel, useDefinition } from "./form";
import { HeadroomCard } from "./headroom";
import { PushCard, useKeys, withdraw } from "./keys";
import { at, back, type Channel, done, isPushed, isRestored, pathOf, Start, Status, titleOf } from "./parts";

type Definition = Schema<"Definition">;

export function ChannelView({ name }: { name: string }) {
  const poll = usePoll((signal) => api.GET("/api/v1/channels/{channel}", { ...at(name), signal }), [name], 1000);
  const c = poll.data;
  const definition = useDefinition(c && !c.schedule ? name : undefined);
  const missing = poll.error instanceof ApiError && poll.error.status === 404;
  if (!c || missing) {
    return (
      <View title={name} back={back}>
        {missing ? <Note>There is no channel of this name.</Note> : <Loaded of={poll}>{() => null}</Loaded>}
      </View>
    );
  }
  const tab = param("tab");
  const tabs = { "": "Status", ...(c.schedule ? { schedule: "Schedule" } : { settings: "Settings" }) };
  const about = [c.title && name, c.number && `Number ${format.channelNumber(c)}`, c.tags?.join(", ")]
    .filter(Boolean)
    .join(" · ");
  return (
    <View
      title={titleOf(c)}
      badge={
        <>
          <Status of={c} />
          {c.hidden && <Badge>hidden</Badge>}
        </>
      }
      about={about}
      back={back}
      actions={c.status !== "removed" && <Actions of={c} definition={definition.data} />}
    >
      <Failure error={poll.error} />
      <Tabs tabs={has("origin") ? { ...tabs, epg: "EPG" } : tabs} />
      {tab === "settings" && <Loaded of={definition}>{(d) => <EditChannel of={c} definition={d} />}</Loaded>}
      {tab === "schedule" && <ScheduleEditor name={name} />}
      {tab === "epg" && <ChannelEPG name={name} />}
      {!tab && <Now of={c} definition={definition.data} />}
    </View>
  );
}

function Now({ of: c, definition }: { of: Channel; definition?: Definition }) {
  const advice = [...(definition?.warnings ?? []), ...(c.warnings ?? []), ...(c.schedule?.warnings ?? [])];
  const unplaced = c.problem_details?.some((p) => p.code === "channel_not_running"); // its placement's warning says the same
  const unsaid = advice.filter((text) => !unplaced || text !== c.placement?.problem);
  return (
    <>
      <Sentences tone={c.status === "live" ? "warn" : "bad"} all={c.problems} />
      <EventCard of={c} />
      {has("origin") && (
        <div class="columns">
          <Card>
            <Screen of={c} />
          </Card>
          <div class="stack">
            {isPushed(c) && c.status !== "removed" && <PushCard of={c} byHTTP={!c.encoder} />}
            <LinkPanel kind="channel" name={c.channel} />
            <RightsCard kind="channels" name={c.channel} />
            <EncryptionCard kind="channels" name={c.channel} />
          </div>
        </div>
      )}
      {isAhead(c) && <HeadroomCard key={c.channel} of={c} />}
      <Sentences tone="info" all={unsaid} />
      <Encoders of={c} />
      <Inputs of={c} />
      <Outputs of={c} />
      <Renditions of={c} />
      <div class="columns">
        <Details of={c} />
        <ChannelViewers channel={c.channel} />
      </div>
      {!isAhead(c) && has("origin") && c.status !== "ended" && c.status !== "removed" && (
        <HeadroomCard key={c.channel} of={c} />
      )}
      {definition?.source === "file" && <Owned what="this channel" />}
    </>
  );
}

function Sentences({ tone, all }: { tone: "bad" | "warn" | "info"; all?: string[] }) {
  if (!all?.length) return null;
  return (
    <Note tone={tone}>
      {all.map((text) => (
        <p key={text}>{text}</p>
      ))}
    </Note>
  );
}

/** Screen plays a channel as soon as it is live, and else says why there is nothing to see. */
function Screen({ of: c }: { of: Channel }) {
  const [opened, setOpened] = useState(false);
  if (isOffAir(c)) return <FeedPreview of={c} />;
  // The preview's requests open a channel on demand and keep it open.
  const onDemand = !!c.encoder?.on_demand && ["live", "idle", "waiting"].includes(c.status ?? "");
  if (onDemand ? opened : c.status === "live" || (c.complete && !c.gone_at && c.renditions.length > 0)) {
    return <Preview key={c.encryption} path={pathOf(c)} />;
  }
  const encoder = "It plays here as soon as your encoder connects and sends its first segment.";
  const connected = c.encoder?.state === "on_air";
  const over = endOf(c) <= now() ? "Its event is over." : "Its encoder or its input has ended the stream.";
  const texts: Record<string, [string, string]> = {
    waiting: connected
      ? ["The stream has started", "It plays here after its first segment."]
      : isPushed(c)
        ? ["Waiting for your encoder", encoder]
        : ["Waiting for the input", "It plays here by itself."],
    failing: ["No signal", isPushed(c) ? encoder : "weir keeps trying its inputs."],
    stopped: ["It is stopped", "weir reads no input until you start it."],
    ended: ["It has ended", c.state === "ended" ? "Encoders are refused until you resume it." : over],
    removed: isRestored(c)
      ? ["It is restored", "It goes on air when its former segments have expired, which takes about a minute."]
      : ["It is deleted", "Its name is free again when its media have expired."],
  };
  const [title, text] = onDemand
    ? ["It runs on demand", "A preview opens its input, as a viewer does."]
    : (texts[c.status ?? ""] ?? ["", ""]);
  const open = onDemand && (
    <button type="button" onClick={() => setOpened(true)}>
      Open a preview
    </button>
  );
  return (
    <div class="screen" role="status">
      <Empty icon="channel" title={title} action={open}>
        {text}
      </Empty>
    </div>
  );
}

/** everywhere ends or resumes a channel. A pair or a fleet passes that on by itself, and else the edge does. */
async function everywhere(c: Channel, verb: "end" | "resume", what: string) {
  if (!node.value.origin || c.role || c.placement) {
    return done(api.POST(`/api/v1/channels/{channel}/${verb}`, at(c.channel)), what);
  }
  const { origins } = await body(api.POST(`/api/v1/origins/channels/{channel}/${verb}`, at(c.channel)));
  const errors = origins.flatMap((o) => o.error ?? []);
  if (!errors.length) return `${titleOf(c)} is ${what}.`;
  const some = `${origins.length - errors.length} of ${origins.length} origins`;
  toast(`${titleOf(c)} is ${what} on only ${some}. ${errors.join("; ")}`, "bad");
}

/** Elsewhere warns in a dialog that its change does not reach all origins. */
function Elsewhere() {
  const { unreached } = node.value;
  if (!unreached) return null;
  return (
    <Note tone="warn">
      This does not reach {unreached.map(format.host).join(", ")}, where viewers may still get the channel.
    </Note>
  );
}

function Actions({ of: c, definition }: { of: Channel; definition?: Definition }) {
  const name = c.channel;
  const ended = c.state === "ended";
  const configured = definition?.source === "file" && !!(definition.settings.input as string[] | undefined)?.length;
  const stop = () => done(api.POST("/api/v1/channels/{channel}/stop", at(name)), "stopped");
  const end = () => everywhere(c, "end", "ended");
  const resume = () => everywhere(c, "resume", "resumed");
  return (
    <>
      <ReportLink channel={name} />
      {c.encoder?.state === "stopped" && !ended && <Start of={c} />}
      {c.encoder && c.encoder.state !== "stopped" && !ended && (
        <Action label="Stop…" icon="stop" title={`Stop ${titleOf(c)}?`} verb="Stop channel" danger submit={stop}>
          <p>weir closes its inputs. Viewers' players wait until you start it again.</p>
          <Elsewhere />
        </Action>
      )}
      {ended && (
        <ChangeButton icon="play" onClick={resume}>
          Resume
        </ChangeButton>
      )}
      {has("origin") && !ended && !c.schedule && c.renditions.length > 0 && (
        <Action label="End…" title={`End ${titleOf(c)}?`} verb="End channel" danger submit={end}>
          <p>Viewers play to the end and stop. Encoders are refused until you resume it.</p>
        </Action>
      )}
      {c.placement?.origin && <MoveChannel channel={name} />}
      <PurgeButton channel={name} />
      {!configured && <Delete of={c} />}
    </>
  );
}

function Delete({ of: c }: { of: Channel }) {
  const name = c.channel;
  const keys = useKeys(name).data?.publishers.filter((p) => p.source === "api" && p.channels.join() === name) ?? [];
  const submit: Submit = async (value) => {
    // The keys go first, or an encoder that still pushes would start the channel again.
    for (const key of keys) if (value(`key ${key.name}`)) await withdraw(key.name);
    await api.DELETE("/api/v1/channels/{channel}", { params: { ...at(name).params, query: { confirm: true } } });
    go(["channels"]);
    return `${titleOf(c)} is deleted.`;
  };
  return (
    <Action label="Delete…" icon="remove" title={`Delete ${titleOf(c)}?`} verb="Delete channel" danger submit={submit}>
      <p>Viewers lose it at once. Its settings, its DVR and its archive are deleted. Its recordings stay.</p>
      {!!c.stored && <p>It has {format.duration(c.stored)} of catch-up on the disk.</p>}
      <Elsewhere />
      {keys.map((key) => (
        <Field
          key={key.name}
          type="checkbox"
          name={`key ${key.name}`}
          label={`Also withdraw the stream key ${key.name}`}
          hint="No other channel uses it."
          initial
        />
      ))}
    </Action>
  );
}
