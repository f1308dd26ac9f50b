// An origin's snapshots: when the last was made, whether any has left the machine, and the way to a restore.
import {
  api,
  Badge,
  body,
  Card,
  ChangeButton,
  Empty,
  Figure,
  format,
  has,
  Loaded,
  Note,
  paged,
  type Schema,
  Table,
  usePoll,
  View,
} from "../ui";
import { Recovery } from "./recovery";
import { Restore } from "./restore";

export function Backups() {
  if (!has("origin")) {
    return (
      <View title="Backups">
        <Card>
          <Empty icon="again" title="Origins keep the snapshots">
            Open the page of an origin, or of an edge that has its origins in <code>admin.origins</code>.
          </Empty>
        </Card>
      </View>
    );
  }
  const make = async () => `Snapshot ${(await body(api.POST("/api/v1/snapshots"))).id} is made.`;
  return (
    <View
      title="Backups"
      about="A snapshot has your subscribers, packages, channels, settings and keys, but no videos and no catch-up."
      actions={
        <ChangeButton icon="add" kind="primary" onClick={make}>
          Make a snapshot
        </ChangeButton>
      }
    >
      <Snapshots />
    </View>
  );
}

function Snapshots() {
  const poll = usePoll((signal) => api.GET("/api/v1/snapshots", { signal }), [], 5000);
  return <Loaded of={poll}>{(all) => <List of={all} />}</Loaded>;
}

const kinds: Record<Schema<"SnapshotPlace">["kind"], string> = {
  bucket: "It is a bucket.",
  other_disk: "It is on another file system. weir cannot tell whether that is on another machine.",
  same_disk: "It is on the same disk, and would be lost with it.",
  unknown: "It has not been reached yet.",
};

function List({ of }: { of: Schema<"Snapshots"> }) {
  const [last] = of.snapshots;
  return (
    <>
      {of.warnings?.map((text) => (
        <Note key={text} tone="bad">
          {format.capital(text)}
        </Note>
      ))}
      <Card>
        <dl class="figures">
          <Figure title="Last snapshot" value={last ? format.ago(last.made) : "None yet"} />
          <Figure title="Next snapshot" value={of.next ? format.time(of.next) : "Turned off"} />
          <Figure
            title="Last copy elsewhere"
            value={of.away ? format.ago(of.away) : "None"}
            tone={of.away ? undefined : "warn"}
          />
        </dl>
        {of.places.map((p) => (
          <p key={p.key}>
            Copies go to <code>{p.where}</code>. {kinds[p.kind]}
          </p>
        ))}
      </Card>
      {of.places.length > 0 && <Recovery of={of.recovery ?? { encrypt: false }} />}
      {!of.away && (
        <Note tone="warn">
          No snapshot has left this machine, so they would be lost with it.
          {!of.places.length && (
            <>
              {" "}
              Set <code>backups.s3</code> or <code>backups.dir</code> in the origin's config.
            </>
          )}
        </Note>
      )}
      <Card>
        <Table
          label="snapshots"
          {...paged(of.snapshots, (s) => s.id)}
          id={(s) => s.id}
          empty={
            <Empty icon="again" title="There is no snapshot yet">
              They will be in <code>{of.dir}</code>.
            </Empty>
          }
          columns={[
            { title: "Made", kind: "title", cell: (s) => format.dateTime(s.made) },
            { title: "ID", kind: "detail", cell: (s) => s.id },
            { title: "Size", kind: "number", cell: (s) => format.bytes(s.bytes) },
            { title: "Copies", cell: (s) => <Copies of={s} /> },
            { title: "Actions", kind: "actions", cell: (s) => <Restore of={s} /> },
          ]}
        />
      </Card>
    </>
  );
}

function Copies({ of }: { of: Schema<"Snapshot"> }) {
  if (!of.away) return <Badge>only on this disk</Badge>;
  return <Badge tone="good">{of.copies.includes("backups.s3") ? "in the bucket" : "on another file system"}</Badge>;
}
