// What apps show of a video or a scheduled channel.
import {
  api,
  body,
  Card,
  Field,
  Form,
  ImageField,
  Loaded,
  type Poll,
  readOnly,
  type Schema,
  usePoll,
  type Values,
} from "../ui";
import { useDraft } from "./shared";

type Props = { kind: "films" | "channels"; name: string };

export const useListing = (kind: Props["kind"], name: string) =>
  usePoll((signal) => api.GET(`/api/v1/catalog/${kind}/{name}`, { params: { path: { name } }, signal }), [name], 5000);

export function ListingCard({ of, ...props }: Props & { of: Poll<Schema<"Listing">> }) {
  return (
    <Card title="In apps and the player">
      <Loaded of={of}>{(latest) => <ListingForm {...props} latest={latest} />}</Loaded>
    </Card>
  );
}

function ListingForm({ kind, name, latest }: Props & { latest: Schema<"Listing"> }) {
  const { base, loads, save, conflict } = useDraft(latest);
  const tags = base.tags?.join(", ") ?? "";
  async function submit(value: Values) {
    // What is not sent keeps following the config file and the video's source.
    const changed = (field: string, was = "") => (value(field) === was ? undefined : value(field));
    const number = (field: string, was = 0) => (Number(value(field)) === was ? undefined : Number(value(field)));
    const list = (field: string, was: string[] = []) =>
      changed(field, was.join(", "))
        ?.split(",")
        .flatMap((item) => item.trim() || []);
    const fields = {
      title: changed("title", base.title),
      description: changed("description", base.description),
      poster: changed("poster", base.poster),
      logo: changed("logo", base.logo),
      backdrop: changed("backdrop", base.backdrop),
      featured: !!value("featured") === !!base.featured ? undefined : !base.featured,
      number: number("number", base.number),
      year: number("year", base.year),
      rating: number("rating", base.rating),
      age_rating: changed("age_rating", base.age_rating),
      series: changed("series", base.series),
      season: number("season", base.season),
      episode: number("episode", base.episode),
      tags: list("tags", base.tags),
      genres: list("genres", base.genres),
      cast: list("cast", base.cast),
      directors: list("directors", base.directors),
      released: changed("released", base.released),
      tmdb_id: number("tmdb_id", base.tmdb_id),
      adult: !!value("adult") === !!base.adult ? undefined : !base.adult,
      hidden: !!value("hidden") === base.hidden ? undefined : !base.hidden,
    };
    const params = { path: { name } };
    const saved = await save((version) =>
      body(api.PATCH(`/api/v1/catalog/${kind}/{name}`, { params, body: { ...fields, version } })),
    );
    return saved && "The details are saved.";
  }
  return (
    <Form key={loads} verb="Save the details" submit={submit} disabled={readOnly.value}>
      <Field label="Title" name="title" initial={base.title} />
      <Field label="Description" name="description" rows={3} initial={base.description} />
      <Field
        label="Tags"
        name="tags"
        initial={tags}
        hint="Separate them with commas. Apps make groups of them, and show them as genres."
      />
      {kind === "films" ? (
        <>
          <div class="fields">
            <Field label="Year" name="year" type="number" min={0} max={9999} initial={base.year || ""} />
            <Field label="Age rating" name="age_rating" initial={base.age_rating} />
            <Field
              label="Rating, up to 10"
              name="rating"
              type="number"
              min={0}
              max={10}
              step="any"
              initial={base.rating || ""}
            />
          </div>
          <div class="fields">
            <Field label="Released on" name="released" type="date" initial={base.released} />
            <Field label="TMDB ID" name="tmdb_id" type="number" min={0} initial={base.tmdb_id || ""} />
          </div>
          <Field label="Genres" name="genres" initial={base.genres?.join(", ")} hint="The default is its tags." />
          <Field label="Cast" name="cast" initial={base.cast?.join(", ")} />
          <Field label="Directors" name="directors" initial={base.directors?.join(", ")} />
          <Field
            label="Series"
            name="series"
            initial={base.series}
            hint="Videos with the same series are its episodes."
          />
          <div class="fields">
            <Field label="Season" name="season" type="number" min={0} initial={base.series ? base.season : ""} />
            <Field label="Episode" name="episode" type="number" min={0} initial={base.episode || ""} />
          </div>
          <ImageField label="Poster URL" name="poster" initial={base.poster} />
        </>
      ) : (
        <div class="fields">
          <ImageField label="Logo URL" name="logo" initial={base.logo} />
          <Field label="Number" name="number" type="number" min={0} initial={base.number || ""} />
          <Field label="Age rating" name="age_rating" initial={base.age_rating} />
        </div>
      )}
      <ImageField
        label="Backdrop URL"
        name="backdrop"
        initial={base.backdrop}
        hint="A wide image without text, which the viewers' app shows behind it."
      />
      <Field
        label="Featured"
        name="featured"
        type="checkbox"
        initial={base.featured}
        hint="The viewers' app leads with it, for those who may watch it."
      />
      <Field label="Only for adults" name="adult" type="checkbox" initial={base.adult} />
      <Field
        label="Hidden"
        name="hidden"
        type="checkbox"
        initial={base.hidden}
        hint="Apps and the player's list leave it out. Its links still play."
      />
      {conflict}
    </Form>
  );
}
