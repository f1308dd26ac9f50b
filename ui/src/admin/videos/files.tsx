// The files that an operator adds to a stored video or a series: subtitles and posters.
import "./files.css";
import {
  Action,
  api,
  Badge,
  Card,
  ChangeButton,
  EncodingField,
  Field,
  forgetPicture,
  type Schema,
  Table,
  Thumbnail,
  usePoll,
} from "../ui";
import { sentence } from "./folders";

/** fileOf returns the options of a request whose body is the file of a form. */
function fileOf(form: FormData) {
  const headers = { "Content-Type": "application/octet-stream" };
  return { body: "", bodySerializer: () => form.get("file"), headers };
}

const sources = { video: "The video's file", sidecar: "A file beside it", operator: "Uploaded" };
const formats = ".srt,.ass,.ssa,.vtt,.sub,.sbv,.smi,.sami,.ttml,.dfxp,.stl,.xml,.mpl,.txt";

function SubtitleFile() {
  const hint = "SRT, ASS, WebVTT or another text format.";
  return (
    <>
      <Field label="File" name="file" type="file" accept={formats} required hint={hint} />
      <EncodingField />
    </>
  );
}

export function SubtitlesCard({ name }: { name: string }) {
  const { data, error } = usePoll(
    (signal) => api.GET("/api/v1/vod/{name}/subtitles", { params: { path: { name } }, signal }),
    [name],
    10000,
  );
  const put = async (id: string, form: FormData) => {
    const query = { encoding: String(form.get("encoding")).trim() || undefined };
    await api.PUT("/api/v1/vod/{name}/subtitles/{id}", { params: { path: { name, id }, query }, ...fileOf(form) });
    return "The subtitles are saved.";
  };
  const shift = async (id: string, to: number) => {
    await api.PATCH("/api/v1/vod/{name}/subtitles/{id}", { params: { path: { name, id } }, body: { to } });
    return "The subtitles are shifted.";
  };
  const remove = async ({ id }: Schema<"SubtitleTrack">) => {
    await api.DELETE("/api/v1/vod/{name}/subtitles/{id}", { params: { path: { name, id } } });
    return "The subtitles are removed.";
  };
  const add = (
    <Action
      label="Add subtitles…"
      icon="add"
      title="Add subtitles"
      verb="Add"
      submit={(value, form) =>
        put([value("language"), value("role"), value("default") && "default"].filter(Boolean).join("."), form)
      }
    >
      <SubtitleFile />
      <Field label="Language" name="language" required hint="Its code or its name, such as de, pt-BR or German." />
      <Field
        label="Kind"
        name="role"
        options={{
          "": "All dialogue",
          forced: "Forced: only foreign dialogue",
          sdh: "SDH: also sounds",
          commentary: "Commentary",
        }}
        hint="They replace subtitles of the same language and kind."
      />
      <Field label="Show them by default" name="default" type="checkbox" />
    </Action>
  );
  return (
    <Card title="Subtitles" actions={add}>
      <Table
        label="subtitles"
        rows={data?.subtitles}
        id={(s) => s.id}
        error={error}
        columns={[
          {
            title: "Name",
            kind: "title",
            cell: (s) => (
              <>
                {s.name} {s.default && <Badge>default</Badge>}
                {s.lost && <Badge tone="warn">lost cues</Badge>}
                <small>
                  {sources[s.from]}
                  {s.shift ? `, shown ${Math.abs(s.shift)} s ${s.shift < 0 ? "earlier" : "later"}` : ""}
                </small>
                {s.notes?.map((note) => (
                  <small key={note}>{sentence(note)}</small>
                ))}
              </>
            ),
          },
          {
            title: "Actions",
            kind: "actions",
            cell: (s) => (
              <>
                <Action
                  label="Shift…"
                  kind="quiet"
                  title={`Shift ${s.name}`}
                  verb="Shift"
                  submit={(value) => shift(s.id, Number(value("to")))}
                >
                  <Field
                    label="Seconds later than in their file"
                    name="to"
                    type="number"
                    step="any"
                    required
                    initial={s.shift ?? 0}
                    hint="A negative number shows them earlier, such as -3600 by an hour. 0 gives them the times of their file."
                  />
                </Action>
                <Action
                  label="Replace…"
                  kind="quiet"
                  title={`Replace ${s.name}`}
                  verb="Replace"
                  submit={(_, form) => put(s.id, form)}
                >
                  <SubtitleFile />
                </Action>
                <Action
                  label="Remove…"
                  kind="quiet"
                  title={`Remove ${s.name}?`}
                  verb="Remove"
                  danger
                  submit={() => remove(s)}
                >
                  <p>Players no longer offer these subtitles.</p>
                </Action>
              </>
            ),
          },
        ]}
      />
    </Card>
  );
}

/** PosterCard shows the poster at a path, and changes that of a video or a series. */
export function PosterCard({ of, name, path }: { of: "vod" | "catalog/series"; name: string; path?: string }) {
  const route = `/api/v1/${of}/{name}/poster` as const;
  const params = { path: { name } };
  const done = (text: string) => {
    if (path) forgetPicture(path);
    return text;
  };
  const link = async (poster: string) => {
    await api.PATCH("/api/v1/catalog/films/{name}", { params, body: { poster } });
    return done("The poster is saved.");
  };
  return (
    <Card title="Poster">
      <div class="row">
        <div class="poster">
          <Thumbnail icon="video" path={path} />
        </div>
        <Action
          label="Upload a poster…"
          title="Upload a poster"
          verb="Upload"
          submit={(_, form) => api.PUT(route, { params, ...fileOf(form) }).then(() => done("The poster is saved."))}
        >
          <Field
            label="Image"
            name="file"
            type="file"
            accept=".jpg,.jpeg,.png,.webp,.gif"
            required
            hint="JPEG, PNG, WebP or GIF."
          />
        </Action>
        {of === "vod" && (
          <Action
            label="Use a URL…"
            kind="quiet"
            title="Use a poster from a URL"
            verb="Use it"
            submit={(value) => link(value("poster"))}
          >
            <Field label="Poster URL" name="poster" required hint="It takes the place of the present poster." />
          </Action>
        )}
        <ChangeButton
          kind="quiet"
          onClick={() => api.DELETE(route, { params }).then(() => done("The original poster is back."))}
        >
          Use the original
        </ChangeButton>
      </div>
    </Card>
  );
}
