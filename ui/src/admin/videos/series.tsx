// The list of series, and the view of one.
import { useState } from "preact/hooks";
import { EncryptionCard } from "../access/encryption";
import { ReportLink } from "../reports/link";
import {
  ApiError,
  api,
  Badge,
  body,
  Card,
  type Edit,
  Editor,
  Empty,
  Field,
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
  View,
} from "../ui";
import { listingEffects } from "./effects";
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

type Series = Schema<"Series">;

function fieldsOf({ title, description, age_rating, backdrop, featured, adult, hidden }: Series) {
  return { title, description, age_rating, backdrop, featured, adult, hidden };
}

function Details({ series }: { series: Series }) {
  const [taken, setTaken] = useState(false);
  const route = "/api/v1/catalog/series/{name}";
  const params = { path: { name: series.name } };
  async function save({ base, value, text, flag }: Edit<Series>) {
    // What is not sent keeps following the library.
    const change = {
      title: text("title"),
      description: text("description"),
      age_rating: text("age_rating"),
      backdrop: text("backdrop"),
      featured: flag("featured"),
      adult: flag("adult"),
      hidden: flag("hidden"),
      merge: !!value("merge") || undefined,
      version: base.version,
    };
    const saved = await body(api.PATCH(route, { params, body: change })).catch((error) => {
      if (error instanceof ApiError && error.reason === "exists") setTaken(true);
      throw error;
    });
    setTaken(false);
    if (saved.name !== base.name) go(["videos", "series", saved.name]);
    return "The details are saved.";
  }
  return (
    <Card title="In apps and the player">
      <Editor
        verb="Save the details"
        of={series}
        read={() => body(api.GET(route, { params }))}
        fields={fieldsOf}
        effects={listingEffects}
        save={save}
        disabled={readOnly.value}
      >
        <Field
          label="Title"
          name="title"
          required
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
        <Field label="Description" name="description" rows={3} />
        <Field label="Age rating" name="age_rating" hint="A change applies to all episodes." />
        <ImageField
          label="Backdrop URL"
          name="backdrop"
          hint="A wide image without text, which the viewers' app shows behind it."
        />
        <Field
          label="Featured"
          name="featured"
          type="checkbox"
          hint="The viewers' app leads with it, for those who may watch it."
        />
        <Field label="Only for adults" name="adult" type="checkbox" />
        <Field
          label="Hidden"
          name="hidden"
          type="checkbox"
          hint="Apps and the player's list leave out its episodes. Their links still play."
        />
      </Editor>
    </Card>
  );
}
