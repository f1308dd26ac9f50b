// What each machine has in use.
import { Card, format, Loaded, type Poll, type Schema, Table } from "../ui";
import { Load } from "./edges";

type Use = Schema<"MachineUse">;

export function Resources({ machines }: { machines: Poll<Schema<"Machines">> }) {
  return (
    <Card title="Resources">
      <Loaded of={machines}>
        {(all) => (
          <Table
            label="machines"
            rows={all.machines}
            id={(m) => m.id ?? m.name}
            columns={[
              { title: "Machine", kind: "title", cell: (m) => <About of={m} /> },
              { title: "Processor", cell: ({ use }) => (use?.memory_limit_bytes ? processor(use) : "–") },
              { title: "Memory", cell: ({ use }) => (use?.memory_limit_bytes ? memory(use) : "–") },
              { title: "Disk", cell: ({ use }) => (use?.disk_bytes ? disk(use) : "–") },
              { title: "Network", cell: ({ use }) => (use?.memory_limit_bytes ? network(use) : "–") },
            ]}
          />
        )}
      </Loaded>
    </Card>
  );
}

/** About only counts the warnings, which are at the top of the view. */
function About({ of: m }: { of: Schema<"Machine"> }) {
  return (
    <>
      {m.name}
      <small>{m.parts?.join(" and ")}</small>
      <small class="warn">{m.error ?? (m.warnings && format.plural(m.warnings.length, "warning"))}</small>
    </>
  );
}

const meter = (share: number, detail: string) => (
  <>
    <Load share={share} tone={share >= 0.9 ? "bad" : undefined} />
    <small>{detail}</small>
  </>
);

const processor = (u: Use) =>
  meter(
    u.processor,
    `of ${+u.cores.toFixed(2)} ${u.cores === 1 ? "core" : "cores"}, weir ${format.percent(u.own_processor)}`,
  );

const memory = (u: Use) =>
  meter(
    u.memory_bytes / u.memory_limit_bytes,
    `of ${format.bytes(u.memory_limit_bytes)}, weir ${format.bytes(u.own_memory_bytes)}`,
  );

const disk = (u: Use) => meter(1 - u.disk_free_bytes / u.disk_bytes, `${format.bytes(u.disk_free_bytes)} free`);

const network = (u: Use) => (
  <>
    {format.bitrate(u.sent_bit_rate)} out
    <small>
      {format.bitrate(u.received_bit_rate)} in
      {u.link_bit_rate > 0 && `, link ${format.bitrate(u.link_bit_rate)}`}
    </small>
  </>
);
