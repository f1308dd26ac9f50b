// Choosing or dropping files or folders, naming them, and starting their jobs.

import { useEffect, useRef, useState } from "preact/hooks";
import { schemes } from "../access/encryption";
import {
  ApiError,
  api,
  asError,
  body,
  ChangeButton,
  Dialog,
  Field,
  Form,
  format,
  Note,
  readOnly,
  type Schema,
  toast,
  type Values,
} from "../ui";
import { sentence } from "./folders";
import { type Files, failed, filesIn, type Options, pending, readTree, sendSidecars, uploadTree } from "./trees";
import { fingerprint, start } from "./uploads";

type Chosen = { file: File; fingerprint: string; video: Schema<"TreeVideo"> };

/** A Choice is a folder, or files that were chosen one by one. Of those, `chosen` has the videos without a job. */
type Choice = { files: Files; tree: Schema<"Tree">; folder?: boolean; chosen: Chosen[] };

const nothing: Choice = { files: new Map(), tree: { videos: [], ignored: [] }, chosen: [] };

const switches = { "": "As in the config", on: "Yes", off: "No" };

/** turnedOff returns the options that the form turns off. In a request, false and 0 stand for the config's value. */
function turnedOff(value: Values): Options["off"] {
  const off: Options["off"] = [];
  if (value("accept_damage") === "off") off.push("accept_damage");
  if (value("field_rate") === "off") off.push("field_rate");
  if (value("loudness") && Number(value("loudness")) === 0) off.push("loudness");
  return off;
}

/**
 * useAdding returns the button that opens the dialog, and the dialog. Files that are dropped on the page open it too.
 * With `replaced` it takes one file, which becomes that video, and only the button opens it.
 */
export function useAdding(replaced?: { film: string; title: string }) {
  const [choice, setChoice] = useState<Choice>();
  const [dragging, setDragging] = useState(false);
  const latest = useRef(choice);
  latest.current = choice;
  const reading = useRef(0); // how many choices are not listed yet

  function read(listing: Promise<void>) {
    reading.current++;
    listing.catch(report).finally(() => reading.current--);
  }

  /** choose resumes the files whose uploads were broken off, and lists the others, or adds them to the list. */
  async function choose(picked: File[], add = false) {
    const old = add && latest.current && !latest.current.folder ? latest.current : nothing;
    const files: Files = new Map([...old.files, ...picked.map((f) => [f.name, f] as const)]);
    const { jobs } = await body(api.GET("/api/v1/jobs", { params: { query: { order: "active", limit: 500 } } }));
    const resumable = jobs.filter((j) => j.state === "uploading" && (!replaced || j.film === replaced.film));
    const tree = await readTree(files, true);
    const chosen = new Map<string, Chosen>();
    for (const file of [...old.chosen.map((c) => c.file), ...picked]) {
      const video = tree.videos.find((v) => v.path === file.name);
      if (!video) continue;
      const one = { file, video, fingerprint: await fingerprint(file) };
      const job = resumable.find((j) => j.fingerprint === one.fingerprint);
      if (job) void start(file, job);
      else chosen.set(fieldOf(one, ""), one);
    }
    const open = chosen.size || tree.ignored.length || !picked.length;
    setChoice(open ? { files, tree, chosen: [...chosen.values()] } : undefined);
  }

  async function chooseFolder(files: Files) {
    setChoice({ files, tree: await readTree(files, false), folder: true, chosen: [] });
  }

  // biome-ignore lint/correctness/useExhaustiveDependencies: choose uses nothing that changes.
  useEffect(() => {
    const gone = new AbortController();
    for (const type of ["dragover", "dragleave", "drop"] as const) {
      const handle = (e: DragEvent) => {
        if (!e.dataTransfer?.types.includes("Files") || readOnly.peek()) return;
        if (replaced && !latest.current) return; // the file may be meant for a field of the poster or the subtitles
        e.preventDefault();
        setDragging(type === "dragover" || (type === "dragleave" && !!e.relatedTarget));
        if (type !== "drop") return;
        const entries = [...e.dataTransfer.items].flatMap((item) => item.webkitGetAsEntry() ?? []);
        if (entries.some((entry) => entry.isDirectory)) read(filesIn(entries).then(chooseFolder));
        else read(choose([...e.dataTransfer.files], true));
      };
      addEventListener(type, handle, { signal: gone.signal });
    }
    return () => gone.abort();
  }, []);

  async function submit(value: Values) {
    const { files, tree, folder, chosen } = choice ?? nothing;
    const options: Options = {
      ladder: value("ladder"),
      burn_subtitles: value("burn_subtitles"),
      accept_damage: value("accept_damage") === "on",
      field_rate: value("field_rate") === "on",
      loudness: Number(value("loudness")),
      off: turnedOff(value),
      surround: value("surround"),
      replace: !!replaced || !!value("replace"),
      encryption: (value("encryption") || undefined) as Options["encryption"],
    };
    if (reading.current) throw new Error("weir is still reading the files. Upload them when they are listed.");
    if (!(folder ? tree.videos : chosen).length) throw new Error("None of the files is a video.");
    if (replaced && (folder || chosen.length > 1))
      throw new Error("Choose one video, with its subtitles if it has any.");
    if (folder) return void uploadTree(tree.videos, files, options);
    checkNames(chosen, value);
    const refused: ApiError["fields"] = [];
    for (const one of chosen) {
      const { file, fingerprint, video } = one;
      const { film, title } = replaced ?? { film: value(fieldOf(one, "film")), title: value(fieldOf(one, "title")) };
      const request = { ...options, film, title, file: file.name, size: file.size, fingerprint };
      try {
        const job = await body(api.POST("/api/v1/jobs", { body: request }));
        const details = video.details.series ? { ...video.details, title } : video.details;
        // What the file's name suggests must not take the place of a video's details.
        await sendSidecars({ ...video, film, details: replaced ? {} : details }, files, fingerprint).catch(report);
        if (job.state === "uploading") void start(file, job);
        else toast(`${file.name} was uploaded before.`, "info");
        setChoice((now) => now && { ...now, chosen: now.chosen.filter((c) => c !== one) });
      } catch (e) {
        const field = e instanceof ApiError ? (e.fields[0]?.field ?? "film") : "";
        if (!(e instanceof ApiError) || ![400, 409, 413].includes(e.status) || field in options || replaced) throw e;
        refused.push({ field: fieldOf(one, field), error: e.message });
      }
    }
    if (refused.length) throw new ApiError("", 400, "", refused);
  }

  const close = () => setChoice(undefined);
  const dialog = choice && (
    <Dialog title={replaced ? `Replace ${replaced.title}` : "Upload videos"} wide onClose={close}>
      <Form verb={replaced ? "Replace video" : "Upload"} submit={submit} onDone={close} onCancel={close}>
        {replaced && (
          <p>
            The new file takes its place once it is encoded, and the old one is deleted. The video keeps its links, its
            details, its poster and its subtitle files.
          </p>
        )}
        <div class="fields">
          <Field
            label="Files"
            name="files"
            type="file"
            multiple
            required={!choice.files.size}
            hint="Choose videos in any format that FFmpeg reads, with their subtitles. An upload that was broken off resumes."
            onInput={(_, files) => read(choose(files))}
          />
          {!replaced && (
            <Field
              label="Folder"
              name="folder"
              type="file"
              webkitdirectory
              hint="Or choose a folder of movies or series, as Jellyfin, Plex and Kodi have them."
              onInput={(_, files) => read(chooseFolder(new Map(files.map((f) => [f.webkitRelativePath, f]))))}
            />
          )}
        </div>
        {choice.folder && <Found videos={choice.tree.videos} />}
        {choice.chosen.map((one) => (
          <fieldset key={fieldOf(one, "")}>
            <legend>
              {one.file.name} <small>{[format.bytes(one.file.size), ...additions(one.video)].join(" · ")}</small>
            </legend>
            {!replaced && (
              <div class="fields">
                <Field
                  label="Title"
                  name={fieldOf(one, "title")}
                  initial={one.video.details.series ? one.video.details.title : one.file.name.replace(/\.\w{1,5}$/, "")}
                />
                <Field
                  label="Name"
                  name={fieldOf(one, "film")}
                  initial={one.video.film}
                  required
                  hint="It is part of the URL: a-z, 0-9, - and _."
                />
              </div>
            )}
          </fieldset>
        ))}
        <Doubts all={choice.tree.videos.filter((v) => v.doubt)} />
        <Ignored all={choice.tree.ignored} />
        {!replaced && <Field label="Replace a video of the same name" name="replace" type="checkbox" />}
        <Field
          label="Encryption"
          name="encryption"
          options={{ "": "The default", ...schemes }}
          hint="It is set before the video is published. A video that is replaced keeps its own setting by default."
        />
        <details>
          <summary>Encoding</summary>
          <div class="stack">
            <div class="fields">
              <Field
                label="Ladder"
                name="ladder"
                placeholder="As in the config"
                suggestions={["1080p", "720p", "480p", "360p"]}
                hint="720p is that and all below it. 720p:3Mbit/s,360p is just these."
              />
              <Field
                label="Burn in subtitles"
                name="burn_subtitles"
                placeholder="As in the config"
                hint="The language or number of bitmap subtitles to draw into the video, or none."
              />
            </div>
            <div class="fields">
              <Field
                label="Surround audio"
                name="surround"
                options={{
                  "": "As in the config",
                  source: "If the file has it",
                  ac3: "Always AC-3",
                  eac3: "Always E-AC-3",
                }}
              />
              <Field
                label="Loudness"
                name="loudness"
                type="number"
                min={-40}
                max={0}
                placeholder="As in the config"
                hint="Audio is levelled to these LUFS: -23 for television, -16 for phones. 0 leaves it as it is."
              />
            </div>
            <Field
              label="A frame for each field"
              name="field_rate"
              options={switches}
              hint="Interlaced sport and shows stay smooth."
            />
            <Field
              label="Accept damage"
              name="accept_damage"
              options={switches}
              hint="FFmpeg conceals what it can, as a recorded broadcast often needs."
            />
          </div>
        </details>
      </Form>
    </Dialog>
  );
  return {
    button: (
      <ChangeButton icon="upload" kind={replaced ? undefined : "primary"} onClick={() => setChoice(nothing)}>
        {replaced ? "Replace…" : "Upload videos"}
      </ChangeButton>
    ),
    dialog: (
      <>
        {dialog || (dragging && <Note icon="upload">Drop the files or folders to upload them.</Note>)}
        {pending.value > 0 && (
          <Note icon="upload">{counted(pending.value, "more video")} to upload. Keep this page open.</Note>
        )}
        {failed.value.length > 0 && (
          <Note tone="bad">
            {counted(failed.value.length, "video")} of the folder could not be added.
            <List lines={failed.value.map((text) => [text, ""])} />
          </Note>
        )}
      </>
    ),
  };
}

/** fieldOf returns the name of a file's field in the form. */
const fieldOf = (one: Chosen, field: string) => `${field} of ${one.file.name} ${one.fingerprint}`;

/** checkNames refuses files that would get one name. With Replace, the later one would cancel the job of the earlier. */
function checkNames(chosen: Chosen[], value: Values) {
  const nameOf = (one: Chosen) => value(fieldOf(one, "film"));
  const refused = chosen.flatMap((one) => {
    const first = chosen.find((other) => nameOf(other) === nameOf(one)) ?? one;
    const error = `${first.file.name} has this name too. Choose another one.`;
    return first === one ? [] : { field: fieldOf(one, "film"), error };
  });
  if (refused.length) throw new ApiError("", 400, "", refused);
}

const report = (e: unknown) => toast(asError(e).message, "bad");

const counted = (n: number, noun: string) => `${format.count(n)} ${noun}${n === 1 ? "" : "s"}`;

/** additions returns what the files beside a video add to it. */
function additions({ sidecars }: Schema<"TreeVideo">) {
  const has = (...kinds: string[]) => sidecars.filter((s) => kinds.includes(s.kind)).length;
  return [
    has("subtitles") && counted(has("subtitles"), "subtitle file"),
    has("poster", "series_poster") && "poster",
    has("backdrop", "series_backdrop") && "backdrop",
    has("nfo", "series_nfo") && ".nfo",
  ].filter(Boolean);
}

const listedAtMost = 200;

/** List shows the first lines of a list, each with a text and its details. */
function List({ lines }: { lines: [string, string][] }) {
  return (
    <ul class="lines">
      {lines.slice(0, listedAtMost).map(([text, details]) => (
        <li key={text + details}>
          <span>{text}</span> <small>{details}</small>
        </li>
      ))}
      {lines.length > listedAtMost && <li class="dim">And {format.count(lines.length - listedAtMost)} more.</li>}
    </ul>
  );
}

function Found({ videos }: { videos: Schema<"TreeVideo">[] }) {
  const title = ({ path, details: d }: Schema<"TreeVideo">) =>
    d.series
      ? [d.series, d.season ? `season ${d.season}` : "specials", d.episode && `episode ${d.episode}`, d.title]
          .filter(Boolean)
          .join(", ")
      : (d.title ?? path) + (d.year ? ` (${d.year})` : "");
  return (
    <details open={videos.length <= 10}>
      <summary>The folder has {counted(videos.length, "video")}</summary>
      <List lines={videos.map((v) => [title(v), [v.film, ...additions(v)].join(" · ")])} />
    </details>
  );
}

function Doubts({ all }: { all: Schema<"TreeVideo">[] }) {
  if (!all.length) return null;
  return (
    <details open={all.length <= 4}>
      <summary>{counted(all.length, "video")} may be there twice</summary>
      <List lines={all.map((v) => [v.path, sentence(v.doubt ?? "")])} />
    </details>
  );
}

function Ignored({ all }: { all: Schema<"IgnoredFile">[] }) {
  if (!all.length) return null;
  const sorted = [...all].sort((a, b) => Number(!a.problem) - Number(!b.problem));
  return (
    <details open={all.length <= 3}>
      <summary>weir ignores {counted(all.length, "file")}</summary>
      <List lines={sorted.map((i) => [i.path, sentence(i.reason)])} />
    </details>
  );
}
