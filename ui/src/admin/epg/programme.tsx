// The fields of a programme, and the dialog that edits one.
import { local } from "../reports/period";
import {
  ApiError,
  api,
  body,
  type Edit,
  EditAction,
  Field,
  ImageField,
  itemsIn,
  listHint,
  listText,
  type Schema,
  type Values,
} from "../ui";

type Programme = Schema<"Programme">;

export const route = "/api/v1/catalog/channels/{name}/programmes";

const minuteOf = (time: string) => local(new Date(time));

export function ProgrammeFields({ of: p }: { of: Programme }) {
  return (
    <>
      <Field label="Title" name="title" initial={p.title} required />
      <div class="fields">
        <Field label="Start" name="start" type="datetime-local" initial={minuteOf(p.start)} required />
        <Field label="End" name="end" type="datetime-local" initial={minuteOf(p.end)} required />
      </div>
      <Field label="Subtitle" name="subtitle" initial={p.subtitle} />
      <Field label="Description" name="description" initial={p.description} rows={3} />
      <Field label="Categories" name="categories" initial={listText(p.categories ?? [])} hint={listHint} />
      <ImageField label="Image URL" name="image" initial={p.image} />
      <small>It replaces what the EPG has for its time.</small>
    </>
  );
}

/** programmeOf reads the fields. Untouched times keep their seconds. */
export function programmeOf(value: Values, was?: Programme): Programme {
  const time = (name: "start" | "end") =>
    was && value(name) === minuteOf(was[name]) ? was[name] : new Date(value(name)).toISOString();
  return {
    title: value("title"),
    subtitle: value("subtitle"),
    description: value("description"),
    categories: itemsIn(value("categories")),
    image: value("image"),
    start: time("start"),
    end: time("end"),
  };
}

/** during returns what the EPG has now for the time of a programme. */
async function during(name: string, { start, end }: Programme) {
  const params = { path: { name }, query: { from: start, to: end } };
  return (await body(api.GET(route, { params }))).programmes;
}

export function EditProgramme({ channel, of }: { channel: string; of: Programme }) {
  async function read() {
    const slot = (await during(channel, of)).filter((p) => p.start === of.start);
    const now = slot.length === 1 ? slot[0] : slot.find((p) => p.title === of.title);
    if (!now) throw new Error("Nothing was saved, because this programme was moved or removed after you opened it.");
    return now;
  }
  return (
    <EditAction
      label={
        <>
          Edit…<span class="offscreen"> {of.title}</span>
        </>
      }
      title={`Edit ${of.title}`}
      of={of}
      read={read}
      fields={(p) => ({
        title: p.title,
        subtitle: p.subtitle,
        description: p.description,
        categories: p.categories,
        image: p.image,
        start: minuteOf(p.start),
        end: minuteOf(p.end),
      })}
      save={(edit) => save(channel, edit)}
    >
      <ProgrammeFields of={of} />
      {!of.added && <small>Its source's version stays below yours, and returns when you remove that.</small>}
    </EditAction>
  );
}

/** save adds the edited programme before it removes what is left of the former, so that a failure loses neither. */
async function save(name: string, { base: was, value }: Edit<Programme>) {
  const path = { name };
  const edited = programmeOf(value, was);
  // A programme may come from XMLTV, and has no version.
  if (!(await during(name, was)).some((p) => JSON.stringify(p) === JSON.stringify(was))) {
    throw new ApiError("This programme was changed.", 409, "changed");
  }
  await api.POST(route, { params: { path }, body: { programmes: [edited] } });
  const [start, end] = [Date.parse(was.start), Date.parse(was.end)];
  const rests = [
    { from: start, to: Math.min(end, Date.parse(edited.start)) },
    { from: Math.max(start, Date.parse(edited.end)), to: end },
  ];
  for (const { from, to } of rests.filter((rest) => was.added && rest.from < rest.to)) {
    const query = { from: new Date(from).toISOString(), to: new Date(to).toISOString() };
    await api.DELETE(route, { params: { path, query } });
  }
  return `${edited.title} is saved.`;
}
