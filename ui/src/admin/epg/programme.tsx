// The fields of a programme, and the dialog that edits one.
import { useState } from "preact/hooks";
import { local } from "../reports/period";
import { api, body, ChangeButton, Dialog, Field, Form, ImageField, type Schema, type Values } from "../ui";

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
      <Field
        label="Categories"
        name="categories"
        initial={p.categories?.join(", ")}
        hint="Separate them with commas."
      />
      <ImageField label="Image URL" name="image" initial={p.image} />
      <small>It replaces what the EPG has for its time.</small>
    </>
  );
}

/** programmeOf reads the fields. Untouched ones keep what they cannot show: seconds, and commas within a category. */
export function programmeOf(value: Values, was?: Programme): Programme {
  const time = (name: "start" | "end") =>
    was && value(name) === minuteOf(was[name]) ? was[name] : new Date(value(name)).toISOString();
  const typed = value("categories")
    .split(",")
    .flatMap((item) => item.trim() || []);
  return {
    title: value("title"),
    subtitle: value("subtitle"),
    description: value("description"),
    categories: value("categories") === was?.categories?.join(", ") ? was.categories : typed,
    image: value("image"),
    start: time("start"),
    end: time("end"),
  };
}

export function EditProgramme({ channel, of }: { channel: string; of: Programme }) {
  const [opened, setOpened] = useState<Programme>();
  const close = () => setOpened(undefined);
  return (
    <>
      <ChangeButton onClick={() => setOpened(of)}>
        Edit…<span class="offscreen"> {of.title}</span>
      </ChangeButton>
      {opened && (
        <Dialog title={`Edit ${opened.title}`} onClose={close}>
          <Form
            verb="Save"
            submit={(value) => save(channel, opened, programmeOf(value, opened))}
            onDone={close}
            onCancel={close}
          >
            <ProgrammeFields of={opened} />
            {!opened.added && <small>Its source's version stays below yours, and returns when you remove that.</small>}
          </Form>
        </Dialog>
      )}
    </>
  );
}

/** save adds the edited programme before it removes what is left of the former, so that a failure loses neither. */
async function save(name: string, was: Programme, edited: Programme) {
  const path = { name };
  const { programmes } = await body(api.GET(route, { params: { path, query: { from: was.start, to: was.end } } }));
  if (!programmes.some((p) => JSON.stringify(p) === JSON.stringify(was))) {
    throw new Error("Nothing was saved, because this programme was changed elsewhere after you opened it.");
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
