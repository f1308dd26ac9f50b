// What apps show of a video or a scheduled channel.
import {
  api,
  body,
  Card,
  type Edit,
  Editor,
  Field,
  ImageField,
  Loaded,
  listHint,
  type Poll,
  readOnly,
  type Schema,
  usePoll,
} from "../ui";
import { listingEffects } from "./effects";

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

const fieldsOf = ({ version, ...l }: Schema<"Listing">) => ({
  ...l,
  number: l.number || "",
  year: l.year || "",
  rating: l.rating || "",
  tmdb_id: l.tmdb_id || "",
  season: l.series && l.season,
  episode: l.episode || "",
});

function ListingForm({ kind, name, latest }: Props & { latest: Schema<"Listing"> }) {
  const route = `/api/v1/catalog/${kind}/{name}` as const;
  const params = { path: { name } };
  async function save({ base, text, number, flag, list }: Edit<Schema<"Listing">>) {
    // What is not sent keeps following the config file and the video's source.
    const change = {
      title: text("title"),
      description: text("description"),
      logo: text("logo"),
      backdrop: text("backdrop"),
      featured: flag("featured"),
      number: number("number"),
      year: number("year"),
      rating: number("rating"),
      age_rating: text("age_rating"),
      series: text("series"),
      season: number("season"),
      episode: number("episode"),
      tags: list("tags"),
      genres: list("genres"),
      cast: list("cast"),
      directors: list("directors"),
      released: text("released"),
      tmdb_id: number("tmdb_id"),
      adult: flag("adult"),
      hidden: flag("hidden"),
    };
    await api.PATCH(route, { params, body: { ...change, version: base.version } });
    return "The details are saved.";
  }
  return (
    <Editor
      verb="Save the details"
      of={latest}
      read={() => body(api.GET(route, { params }))}
      fields={fieldsOf}
      effects={listingEffects}
      save={save}
      disabled={readOnly.value}
    >
      <Field label="Title" name="title" />
      <Field label="Description" name="description" rows={3} />
      <Field label="Tags" name="tags" hint={`Apps make groups of them, and show them as genres. ${listHint}`} />
      {kind === "films" ? (
        <>
          <div class="fields">
            <Field label="Year" name="year" type="number" min={0} max={9999} />
            <Field label="Age rating" name="age_rating" />
            <Field label="Rating, up to 10" name="rating" type="number" min={0} max={10} step="any" />
          </div>
          <div class="fields">
            <Field label="Released on" name="released" type="date" />
            <Field label="TMDB ID" name="tmdb_id" type="number" min={0} />
          </div>
          <Field label="Genres" name="genres" hint="The default is its tags." />
          <Field label="Cast" name="cast" />
          <Field label="Directors" name="directors" />
          <Field label="Series" name="series" hint="Videos with the same series are its episodes." />
          <div class="fields">
            <Field label="Season" name="season" type="number" min={0} />
            <Field label="Episode" name="episode" type="number" min={0} />
          </div>
        </>
      ) : (
        <div class="fields">
          <ImageField label="Logo URL" name="logo" />
          <Field label="Number" name="number" type="number" min={0} />
          <Field label="Age rating" name="age_rating" />
        </div>
      )}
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
        hint="Apps and the player's list leave it out. Its links still play."
      />
    </Editor>
  );
}
