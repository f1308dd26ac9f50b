// The partners' lists that weir remembers.
import { NoOrigin } from "../channels/parts";
import { api, Badge, Card, Empty, format, has, href, readOnly, Table, usePoll, View } from "../ui";
import { origin, refreshed } from "./parts";
import { SourceView } from "./source";

export function Sources({ path: [name] }: { path: string[] }) {
  if (!has("origin")) {
    return (
      <View title="Partner lists">
        <NoOrigin what="lists" />
      </View>
    );
  }
  return name ? <SourceView key={name} name={name} /> : <SourceList />;
}

function SourceList() {
  const { data, error } = usePoll((signal) => api.GET("/api/v1/sources", { signal }));
  const add = !readOnly.value && (
    <a class="button primary" href={href(["channels"], { import: 1 })}>
      Import a list
    </a>
  );
  return (
    <View title="Partner lists" about="Channels follow their source, and keep what you have changed." actions={add}>
      <Card>
        <Table
          label="sources"
          rows={data?.sources}
          error={error}
          id={(s) => s.name}
          empty={
            <Empty icon="upload" title="No list is imported yet">
              A source is an M3U file, a URL or an Xtream login.
            </Empty>
          }
          columns={[
            { title: "Source", kind: "title", cell: (s) => <a href={href(["sources", s.name])}>{s.name}</a> },
            {
              title: "From",
              cell: (s) => (
                <>
                  {origin(s)}
                  {s.backup_of && <small>Backup of {s.backup_of}</small>}
                </>
              ),
            },
            {
              title: "Refreshed",
              cell: (s) => (s.problem ? <Badge tone="warn">needs attention</Badge> : refreshed(s)),
            },
            { title: "Channels", kind: "number", cell: (s) => format.count(s.listed) },
            { title: "Gone", kind: "number", cell: (s) => format.count(s.gone) },
          ]}
        />
      </Card>
    </View>
  );
}
