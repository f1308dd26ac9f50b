// One source, with its channels.
import { useState } from "preact/hooks";
import { offersDoubts, offersShorterList } from "../remedies";
import {
  Action,
  ApiError,
  api,
  Badge,
  body,
  Card,
  ChangeButton,
  type Edit,
  EditAction,
  EncodingField,
  Facts,
  Field,
  format,
  go,
  guessText,
  href,
  Loaded,
  linesIn,
  listQuery,
  Note,
  type Schema,
  type Submit,
  Table,
  toast,
  usePoll,
  View,
} from "../ui";
import { Doubts } from "./doubts";
import { HeadersField, headersOf, headersText } from "./headers";
import { countOf, Dropped, ForceField, ListFields, listOf, origin, refreshed, type Source } from "./parts";
import { TrustFields } from "./trust";

const at = (name: string) => ({ params: { path: { name } } });

/** summary shows the warnings of an import, and returns a sentence about it. */
function summary(result: Schema<"Import">) {
  for (const text of result.warnings ?? []) toast(text, "warn");
  const counts = ["added", "updated", "gone", "skipped"].map(
    (kind) => `${format.count(countOf(result, kind))} ${kind}`,
  );
  return `${counts.join(", ")}.`;
}

/** A Send refreshes a source, or gives it another list. */
type Send = (choice: Schema<"RefreshRequest">) => Promise<Schema<"Import">>;

const refresher =
  (name: string): Send =>
  (choice) =>
    body(api.POST("/api/v1/sources/{name}/refresh", { ...at(name), body: choice }));

/** useSending sends lists, and has the preview of one that is ambiguous. */
function useSending(name: string) {
  const [waiting, setWaiting] = useState<{ name: string; preview: Schema<"Import">; send: Send }>();
  async function take(send: Send, choice: Schema<"RefreshRequest"> = {}) {
    try {
      const result = await send(choice);
      setWaiting(undefined);
      return summary(result);
    } catch (e) {
      if (!(e instanceof ApiError) || e.reason !== "list_ambiguous") throw e;
      setWaiting({ name, preview: await send({ dry_run: true }), send });
      return "The list waits for your decision.";
    }
  }
  const doubts = waiting?.name === name && (
    <Doubts preview={waiting.preview} take={(choice) => take(waiting.send, choice)} />
  );
  return { take, doubts };
}

async function restore(name: string, channels?: string[]) {
  const result = await body(api.POST("/api/v1/sources/{name}/restore", { ...at(name), body: { channels } }));
  const skipped = result.entries.find((e) => e.result === "skipped");
  if (skipped) toast(`${skipped.title}: ${skipped.why}`, "warn");
  for (const warning of result.warnings ?? []) toast(`${format.capital(warning)}.`, "warn");
  return summary(result);
}

type Decision = "accept_moves" | "decline_moves";

async function decide(name: string, decision: Decision, channels: string[]) {
  await api.PATCH("/api/v1/sources/{name}", { ...at(name), body: { [decision]: channels } });
  return `${decision === "accept_moves" ? "Accepted" : "Declined"} ${format.plural(channels.length, "move")}.`;
}

async function decideAll(name: string, decision: Decision) {
  const all = await body(api.GET("/api/v1/sources/{name}/channels", at(name)));
  const waiting = all.channels.filter((c) => c.move && !c.move.declined).map((c) => c.channel);
  return decide(name, decision, waiting);
}

async function confirmGuess({ name, guess, version }: Source) {
  await api.PATCH("/api/v1/sources/{name}", { ...at(name), body: { encoding: guess?.encoding, version } });
  return "The encoding is saved.";
}

const grouping = (groups?: string[], packages?: string[]) =>
  `${groups?.join(", ") ?? "no group"} (packages: ${packages?.join(", ") ?? "none"})`;

export function SourceView({ name }: { name: string }) {
  const source = usePoll((signal) => api.GET("/api/v1/sources/{name}", { ...at(name), signal }), [name]);
  const { take, doubts } = useSending(name);
  return (
    <View
      title={name}
      back={{ title: "Partner lists", href: href(["sources"]) }}
      actions={source.data && <Actions source={source.data} take={take} />}
    >
      <Loaded of={source}>
        {(s) => (
          <>
            {s.problem && (
              <Note tone="warn">
                {format.capital(s.problem)}.{" "}
                {offersShorterList(s) && (
                  <ChangeButton onClick={() => take(refresher(name), { force: true })}>
                    Take the shorter list
                  </ChangeButton>
                )}
                {offersDoubts(s) && !doubts && s.kind !== "file" && (
                  <ChangeButton onClick={() => take(refresher(name))}>Show the doubts</ChangeButton>
                )}
                {offersDoubts(s) && !doubts && s.kind === "file" && "Replace the list to see them here."}
              </Note>
            )}
            {doubts}
            {s.guess && (
              <Note tone="warn">
                {guessText(s.guess)} If letters are wrong, give the list its “Encoding” under “Edit”.{" "}
                <ChangeButton onClick={() => confirmGuess(s)}>The letters are right</ChangeButton>
              </Note>
            )}
            {!!s.moves && (
              <Note tone="warn">
                The list has moved {format.plural(s.moves, "channel")} to groups of other packages. Their groups stay
                until you decide.{" "}
                <ChangeButton onClick={() => decideAll(name, "accept_moves")}>Accept all</ChangeButton>{" "}
                <ChangeButton onClick={() => decideAll(name, "decline_moves")}>Decline all</ChangeButton>
              </Note>
            )}
            <Card>
              <Facts
                across
                of={{
                  From: origin(s),
                  "Backup of": s.backup_of,
                  Refreshed: refreshed(s),
                  Checked: s.checked && format.ago(s.checked),
                  Changed: format.ago(s.changed),
                  Groups: s.groups?.join(", ") ?? "all",
                  Connections: s.connections || "any number",
                  EPG: s.epg ? (s.guides?.join(", ") ?? "none") : "not used",
                  Encoding: s.encoding,
                }}
              />
              <Dropped all={s.skipped} title="Entries that weir cannot play" />
              <Dropped all={s.dropped} />
            </Card>
            <Members source={s} />
          </>
        )}
      </Loaded>
    </View>
  );
}

function Actions({ source, take }: { source: Source; take: (send: Send) => Promise<string> }) {
  const { name } = source;
  const replace: Submit = async (value, data) => {
    const request = { ...(await listOf(value, data)), source: name, force: !!value("force") };
    return take((choice) => body(api.POST("/api/v1/import", { body: { ...request, ...choice } })));
  };
  async function remove() {
    await api.DELETE("/api/v1/sources/{name}", at(name));
    go(["sources"]);
  }
  return (
    <>
      {source.kind !== "file" && (
        <ChangeButton kind="primary" onClick={() => take(refresher(name))}>
          Refresh now
        </ChangeButton>
      )}
      <Action label="Replace the list" title="A new file, URL or login" verb="Replace" submit={replace} wide>
        <ListFields initial={source.kind} />
        <ForceField />
      </Action>
      <Change source={source} />
      <Action label="Remove" title={`Remove the source ${name}`} verb="Remove" submit={remove} danger>
        <p>
          {source.backup_of
            ? "The channels lose the inputs that this backup gave them."
            : "Its channels stay, but no longer follow the list, and lose its EPG and its limit of connections."}
        </p>
      </Action>
    </>
  );
}

const fieldsOf = (s: Source) => ({
  every: s.every / 3600,
  connections: s.connections,
  groups: s.groups?.join("\n"),
  epg: s.epg,
  encoding: s.encoding,
  headers: headersText(s.headers),
  allow_private: s.allow_private,
  follow_groups: s.follow_groups,
  unverified: s.unverified,
});

async function save({ base, value, touched, number, flag }: Edit<Source>) {
  const ifTouched = <V,>(name: string, sent: V) => (touched.includes(name) ? sent : undefined);
  const change = {
    every: ifTouched("every", Math.round(Number(value("every")) * 3600)),
    connections: number("connections"),
    groups: ifTouched("groups", linesIn(value("groups"))),
    epg: flag("epg"),
    encoding: ifTouched("encoding", value("encoding")),
    headers: headersOf(value("headers"), base.headers),
    allow_private: flag("allow_private"),
    follow_groups: flag("follow_groups"),
    verify_tls: ifTouched("unverified", !value("unverified")),
    version: base.version,
  };
  await api.PATCH("/api/v1/sources/{name}", { ...at(base.name), body: change });
  return `The source is saved.${touched.includes("encoding") ? " The encoding applies from its next refresh." : ""}`;
}

function Change({ source }: { source: Source }) {
  const read = () => body(api.GET("/api/v1/sources/{name}", at(source.name)));
  return (
    <EditAction
      label="Edit"
      title={`Edit the source ${source.name}`}
      of={source}
      read={read}
      fields={fieldsOf}
      save={save}
    >
      {source.kind !== "file" && (
        <Field
          label="Hours between refreshes"
          name="every"
          type="number"
          min={0}
          step="any"
          required
          hint="With 0, weir refreshes it only when you ask."
        />
      )}
      <Field
        label="Connections"
        name="connections"
        type="number"
        min={0}
        hint="With 0, what its Xtream account says, or any number."
      />
      <Field
        label="Groups"
        name="groups"
        rows={3}
        hint="A refresh adds channels of these groups, one on each line, or else of all. A * stands for any text."
      />
      <Field label="Use the EPG that the list names" name="epg" type="checkbox" />
      <EncodingField />
      <HeadersField />
      <TrustFields />
    </EditAction>
  );
}

function Members({ source }: { source: Source }) {
  const { name } = source;
  const query = listQuery();
  const { data, error } = usePoll(
    (signal) => api.GET("/api/v1/sources/{name}/channels", { params: { path: { name }, query }, signal }),
    [name, query],
    10000,
  );
  const tools = (
    <>
      {source.deleted > 0 && <ChangeButton onClick={() => restore(name)}>Restore all deleted</ChangeButton>}
      {source.gone > 0 && <DeleteGone source={source} />}
    </>
  );
  return (
    <Card title="Channels">
      <Table
        label="channels"
        search
        tools={tools}
        rows={data?.channels}
        total={data?.total}
        error={error}
        id={(c) => c.channel}
        columns={[
          {
            title: "Title in the list",
            kind: "title",
            cell: (c) => (c.state === "deleted" ? c.title : <a href={href(["channels", c.channel])}>{c.title}</a>),
          },
          { title: "Name", cell: (c) => c.channel },
          {
            title: "State",
            cell: (c) => (
              <>
                <Badge tone={c.state === "gone" ? "warn" : "dim"}>{c.state}</Badge>
                {c.state === "gone" && <small>It left the list {format.ago(c.left)}, and is hidden.</small>}
                {c.move && (
                  <small>
                    {c.move.declined ? "You declined its move" : "The list moves it"} from{" "}
                    {grouping(c.move.from, c.move.from_packages)} to {grouping(c.move.to, c.move.to_packages)}.
                  </small>
                )}
                {c.own_input && <small>It has your inputs instead of the list's.</small>}
              </>
            ),
          },
          {
            title: "Actions",
            kind: "actions",
            cell: (c) => (
              <>
                {c.move && (
                  <ChangeButton onClick={() => decide(name, "accept_moves", [c.channel])}>Accept</ChangeButton>
                )}
                {c.move && !c.move.declined && (
                  <ChangeButton onClick={() => decide(name, "decline_moves", [c.channel])}>Decline</ChangeButton>
                )}
                {(c.state === "deleted" || c.own_input) && (
                  <ChangeButton onClick={() => restore(name, [c.channel])}>Restore</ChangeButton>
                )}
              </>
            ),
          },
        ]}
      />
    </Card>
  );
}

function DeleteGone({ source }: { source: Source }) {
  async function remove() {
    const all = await body(api.GET("/api/v1/sources/{name}/channels", at(source.name)));
    const channels = all.channels.filter((c) => c.state === "gone").map((c) => c.channel);
    if (channels.length > source.gone)
      throw new Error("Nothing was deleted, because more channels have just left the list.");
    const { done, refused } = await body(api.POST("/api/v1/channels-batch", { body: { channels, remove: true } }));
    const [why] = Object.values(refused ?? {});
    if (why) toast(why, "warn");
    return `Deleted ${format.plural(done, "channel")}.`;
  }
  return (
    <Action
      label="Delete all gone"
      title={`Delete ${format.plural(source.gone, "channel")}`}
      verb="Delete"
      submit={remove}
      danger
    >
      <p>They have left the list. If it has them again, they return only when you restore them.</p>
    </Action>
  );
}
