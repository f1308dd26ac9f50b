// The list of series, and the view of one.
import { useRef, useState } from "preact/hooks";
import { EncryptionCard } from "../access/encryption";
import { ReportLink } from "../reports/link";
import {
  ApiError,
  api,
  Badge,
  body,
  Card,
  Empty,
  Field,
  Form,
  format,
  go,
  href,
  ImageField,
  Loaded,
  listQuery,
  readOnly,
  type Schema,
  Table,
  Thumbnail,
  usePoll,
  type Values,
  View,
} from "../ui";
import { PosterCard } from "./files";

export function SeriesList() {
  const query = listQuery();
  const { data, error } = usePoll(
    (signal) => api.GET("/api/v1/catalog/series", { params: { query }, signal }),
    [query],
    5000,
  );
  return (
    <Card>
      <Table
        label="series"
        rows={data?.series}
        id={(s) => s.name}
        total={data?.total}
        search={!!data?.total || !!query.q}
        error={error}
        empty={
          <Empty icon="video" title="There are no series yet">
            Add a folder with files such as Show/Season 1/S01E02.mkv, or name the series in the details of a video.
          </Empty>
        }
        columns={[
          {
            title: "Poster",
            kind: "picture",
            cell: (s) => <Thumbnail icon="video" path={s.poster} />,
          },
          {
            title: "Title",
            kind: "title",
            cell: (s) => (
              <>
                <a href={href(["videos", "series", s.name])}>{s.title}</a> {s.hidden && <Badge>hidden</Badge>}
                <small>{s.year}</small>
              </>
            ),
          },
          { title: "Seasons", kind: "number", cell: (s) => s.seasons },
          { title: "Episodes", kind: "number", cell: (s) => s.count },
        ]}
      />
    </Card>
  );
}

const back = { title: "Series", href: href(["videos"], { tab: "series" }) };

export function SeriesView({ name }: { name: string }) {
  const series = usePoll(
    (signal) => api.GET("/api/v1/catalog/series/{name}", { params: { path: { name } }, signal }),
    [name],
    5000,
  );
  if (series.error instanceof ApiError && series.error.reason === "no_such_series") {
    return (
      <View title={name} back={back}>
        <Card>
          <Empty icon="video" title="There is no such series">
            It was renamed, or its episodes were deleted.
          </Empty>
        </Card>
      </View>
    );
  }
  return (
    <View
      title={series.data?.title ?? name}
      badge={series.data?.hidden && <Badge>hidden</Badge>}
      back={back}
      actions={<ReportLink channel={`/series/${name}`} period="30d" />}
    >
      <Loaded of={series}>
        {(s) => (
          <div class="columns">
            <div class="stack">
              {[...new Set(s.episodes?.map((e) => e.season))].map((season) => (
                <Season key={season} season={season} episodes={s.episodes?.filter((e) => e.season === season)} />
              ))}
            </div>
            <div class="stack">
              <Details key={s.name} series={s} />
              <EncryptionCard kind="series" name={s.name} />
              <PosterCard of="catalog/series" name={s.name} path={s.poster} />
            </div>
          </div>
        )}
      </Loaded>
    </View>
  );
}

function Season({ season, episodes }: { season: number; episodes?: Schema<"Episode">[] }) {
  return (
    <Card title={season ? `Season ${season}` : "Specials"}>
      <Table
        label="episodes"
        rows={episodes}
        id={(e) => e.film}
        columns={[
          {
            title: "Title",
            kind: "title",
            cell: (e) => (
              <>
                <a href={href(["videos", e.film])}>{e.title}</a> {e.hidden && <Badge>hidden</Badge>}
              </>
            ),
          },
          { title: "Episode", kind: "number", cell: (e) => e.episode || "" },
          { title: "Length", kind: "number", cell: (e) => format.length(e.duration) },
        ]}
      />
    </Card>
  );
}

const texts = ["title", "description", "age_rating", "backdrop"] as const;

function Details({ series }: { series: Schema<"Series"> }) {
  // What the fields had when they were last saved. Only a field that differs is sent, so that others' changes stay.
  const [s, setShown] = useState(series);
  const [taken, setTaken] = useState(false);
  const [overtaken, setOvertaken] = useState(false);
  const stored = useRef({ ...series }); // likewise, as the node has them: it may tidy a text

  /** checkOthers refuses to overwrite a text that was changed elsewhere. A box has no third value to lose. */
  async function checkOthers(change: Schema<"SeriesChange">) {
    const now = await body(api.GET("/api/v1/catalog/series/{name}", { params: { path: { name: s.name } } }));
    const refused = texts.flatMap((field) => {
      const theirs = now[field] ?? "";
      if (change[field] === undefined || [stored.current[field] ?? "", change[field]].includes(theirs)) return [];
      return { field, error: `Somebody has ${theirs ? `changed this to “${theirs}”` : "emptied this"} meanwhile.` };
    });
    setOvertaken(refused.length > 0);
    if (refused.length) throw new ApiError("", 409, "", refused);
  }

  async function submit(value: Values) {
    // What is not sent keeps following the library.
    const changed = (field: string, was = "") => (value(field) === was.trim() ? undefined : value(field));
    const hidden = !!value("hidden") === !!s.hidden ? undefined : !s.hidden;
    const change = {
      title: changed("title", s.title),
      description: changed("description", s.description),
      age_rating: changed("age_rating", s.age_rating),
      backdrop: changed("backdrop", s.backdrop),
      featured: !!value("featured") === !!s.featured ? undefined : !s.featured,
      adult: !!value("adult") === !!s.adult ? undefined : !s.adult,
      hidden,
    };
    if (!value("overwrite")) await checkOthers(change);
    const request = { params: { path: { name: s.name } }, body: { ...change, merge: !!value("merge") || undefined } };
    const saved = await body(api.PATCH("/api/v1/catalog/series/{name}", request)).catch((error) => {
      setTaken(error instanceof ApiError && error.reason === "exists");
      throw error;
    });
    setShown({ ...s, ...Object.fromEntries(Object.entries(change).filter(([, sent]) => sent !== undefined)) });
    for (const field of texts) {
      if (change[field] !== undefined) stored.current[field] = saved[field] ?? "";
    }
    setOvertaken(false);
    if (saved.name !== s.name) go(["videos", "series", saved.name]);
    return "The details are saved.";
  }
  return (
    <Card title="In apps and the player">
      <Form verb="Save the details" submit={submit} disabled={readOnly.value}>
        <Field
          label="Title"
          name="title"
          required
          initial={s.title}
          hint="Schedules and packages that name the series follow its new title."
        />
        {taken && (
          <Field
            label="Merge the two series"
            name="merge"
            type="checkbox"
            hint="All packages that have one of them get the episodes of both."
          />
        )}
        <Field label="Description" name="description" rows={3} initial={s.description} />
        <Field label="Age rating" name="age_rating" initial={s.age_rating} hint="A change applies to all episodes." />
        <ImageField
          label="Backdrop URL"
          name="backdrop"
          initial={s.backdrop}
          hint="A wide image without text, which the viewers' app shows behind it."
        />
        <Field
          label="Featured"
          name="featured"
          type="checkbox"
          initial={s.featured}
          hint="The viewers' app leads with it, for those who may watch it."
        />
        <Field label="Only for adults" name="adult" type="checkbox" initial={s.adult} />
        <Field
          label="Hidden"
          name="hidden"
          type="checkbox"
          initial={s.hidden}
          hint="Apps and the player's list leave out its episodes. Their links still play."
        />
        {overtaken && <Field label="Replace their changes with mine" name="overwrite" type="checkbox" />}
      </Form>
    </Card>
  );
}
