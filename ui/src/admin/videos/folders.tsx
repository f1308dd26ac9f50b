// The library and the drop folder of the origin, and what it ignores in them.
import { api, Badge, Card, Empty, Figure, format, listQuery, Note, Table, usePoll } from "../ui";

const titles = { library: "Library", watch: "Drop folder" };

/** sentence returns a reason of the API as a sentence. */
export const sentence = (text: string) =>
  `${text.replace(/^(it|its|this|these|there)\b/, (w) => w.charAt(0).toUpperCase() + w.slice(1))}.`;

export function Folders() {
  const query = listQuery();
  const { data, error } = usePoll(
    (signal) => api.GET("/api/v1/vod-folders", { params: { query }, signal }),
    [query],
    3000,
  );
  if (data && !data.folders.length) {
    return (
      <Card>
        <Empty icon="video" title="The origin reads no folder">
          Name a folder of movies and series in <code>vod.library</code>, and weir adds its videos with their subtitles
          and posters.
        </Empty>
      </Card>
    );
  }
  return (
    <>
      {data?.folders.map((f) => (
        <section key={f.folder} class="stack" aria-label={titles[f.folder]}>
          <p class="dim">
            The {titles[f.folder].toLowerCase()} <code>{f.dir}</code>{" "}
            {f.scanned ? `was read ${format.ago(f.scanned)}.` : "has not been read yet."}
          </p>
          {f.error && <Note tone="bad">{sentence(f.error)} Its videos stay published.</Note>}
          <dl class="figures">
            <Figure title="Published" value={format.count(f.published)} />
            <Figure title="Waiting" value={format.count(f.waiting)} />
            <Figure title="Ignored" value={format.count(f.ignored)} />
            <Figure title="Problems" value={format.count(f.problems)} tone={f.problems ? "warn" : undefined} />
          </dl>
        </section>
      ))}
      {data?.doubts && (
        <Card title="Videos that may be there twice">
          <Table
            label="videos in doubt"
            rows={data.doubts}
            id={(d) => d.path}
            columns={[
              { title: "File", kind: "title", cell: (d) => d.path },
              { title: "Name", cell: (d) => d.film },
              { title: "Reason", kind: "text", cell: (d) => sentence(d.reason) },
            ]}
          />
        </Card>
      )}
      <Card title="Ignored files">
        <Table
          label="ignored files"
          rows={data?.ignored}
          id={(i) => `${i.folder} ${i.path} ${i.reason}`}
          total={data?.total}
          search={!!data?.total || !!query.q}
          error={error}
          columns={[
            {
              title: "File",
              kind: "title",
              cell: (i) => (
                <>
                  {i.path} {i.problem && <Badge tone="warn">problem</Badge>}
                  {i.folder && data?.folders.length === 2 && <small>{titles[i.folder]}</small>}
                </>
              ),
            },
            { title: "Reason", kind: "text", cell: (i) => sentence(i.reason) },
          ]}
        />
      </Card>
    </>
  );
}
