import { EncryptAll, Encrypted } from "../access/encryption";
import { Badge, Card, Empty, format, href, listQuery, Note, param, Table, Tabs, Thumbnail, View } from "../ui";
import { useAdding } from "./add";
import { Folders } from "./folders";
import { AllJobs, CurrentJobs, useCurrentJobs } from "./jobs";
import { nameOf, titleOf, useVideos, type Video } from "./list";
import { SeriesList, SeriesView } from "./series";
import { WithOrigin } from "./shared";
import { VideoView } from "./video";

export function Videos({ path: [name, series] }: { path: string[] }) {
  const view = series ? <SeriesView name={series} /> : name ? <VideoView key={name} name={name} /> : <Library />;
  return <WithOrigin title="Videos">{view}</WithOrigin>;
}

function Library() {
  const { button, dialog } = useAdding();
  return (
    <View
      title="Videos"
      actions={
        <>
          <EncryptAll />
          {button}
        </>
      }
    >
      <Tabs tabs={{ "": "Library", series: "Series", jobs: "Jobs", folders: "Folders" }} />
      {dialog}
      {{ series: <SeriesList />, jobs: <AllJobs />, folders: <Folders /> }[param("tab")] ?? <List />}
    </View>
  );
}

function Title({ video }: { video: Video }) {
  return (
    <>
      <a href={href(["videos", nameOf(video)])}>{titleOf(video)}</a> {video.hidden && <Badge>hidden</Badge>}{" "}
      <Encrypted of={video} />
      <small>
        {[titleOf(video) !== nameOf(video) && nameOf(video), "asset" in video && `recorded from ${video.channel}`]
          .filter(Boolean)
          .join(" · ")}
      </small>
    </>
  );
}

/** pictureOf returns the path of a video's poster, or else that of its stream, unless no frame of that can be copied. */
const pictureOf = (v: Video) => v.image || (!v.encryption && v.path);

function List() {
  const query = listQuery();
  const { rows, total, unknown, error } = useVideos({ ...query, order: param("sort") === "name" ? "name" : "newest" });
  const jobs = useCurrentJobs();
  const empty = unknown ? (
    ""
  ) : (
    <Empty
      icon="video"
      title={jobs.all.length ? "A video appears here when its job is done" : "There are no videos yet"}
    >
      Upload files or a folder, or drop them on this page. weir encodes each into several renditions, with its audio
      tracks and subtitles.
    </Empty>
  );
  return (
    <>
      <CurrentJobs {...jobs} />
      <Card>
        {unknown && <Note tone="warn">The origin has not read its whole list of videos yet.</Note>}
        <Table
          label="videos"
          rows={rows}
          id={nameOf}
          total={total}
          search={!!total || !!query.q}
          sort="newest"
          empty={empty}
          error={error}
          columns={[
            {
              title: "Poster",
              kind: "picture",
              cell: (v) => <Thumbnail icon="video" path={pictureOf(v)} />,
            },
            { title: "Name", kind: "title", sort: "name", cell: (v) => <Title video={v} /> },
            { title: "Renditions", kind: "detail", cell: (v) => v.renditions.join(", ") },
            { title: "Length", kind: "number", cell: (v) => format.length(v.duration) },
            { title: "Size", kind: "number", cell: (v) => format.bytes(v.bytes) },
            { title: "Added", kind: "number", sort: "newest", cell: (v) => format.dateTime(v.made) },
          ]}
        />
      </Card>
    </>
  );
}
