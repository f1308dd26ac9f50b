// The entries of a schedule, and the search that adds videos to them.
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { Failure, Field, format, href, Icon, type IconName } from "../ui";
import { nameOf, titleOf, useVideos, type Video } from "../videos/list";
import "./entries.css";

export type Entry = {
  id: number;
  video: string;
  title: string;
  series: boolean;
  starts: string;
  date: string;
  time: string;
};

let lastId = 0;

/** titleIn returns the title of a video, whose name may be that of a property of all objects, such as "constructor". */
export const titleIn = (titles: Record<string, string>, name: string) =>
  (Object.hasOwn(titles, name) && titles[name]) || name;

/** parse reads an entry as the API has it: "sintel", "20:15:00 sintel" or "2027-12-31 23:00:00 sintel". */
export function parse(text: string, titles: Record<string, string> = {}, series: Record<string, string> = {}): Entry {
  const [video = "", time = "", date = ""] = text.split(" ").reverse();
  return {
    id: ++lastId,
    video,
    title: titleIn(Object.hasOwn(series, video) ? series : titles, video),
    series: Object.hasOwn(series, video),
    starts: date ? "once" : time && "daily",
    date,
    time: time.replace(/:00$/, ""),
  };
}

export const textOf = (e: Entry) =>
  [e.starts === "once" && e.date, e.starts && e.time, e.video].filter(Boolean).join(" ");

type Props = { entries: Entry[]; onChange: (entries: Entry[]) => void; disabled: boolean };

export function Entries({ entries, onChange, disabled }: Props) {
  const list = useRef<HTMLOListElement>(null);
  const [focus, setFocus] = useState<{ index: number; icon: IconName }>();
  // An element loses the focus when it is moved or removed.
  useLayoutEffect(() => {
    if (focus) list.current?.children[focus.index]?.querySelector<HTMLElement>(`[name=${focus.icon}]`)?.focus();
  }, [focus]);
  if (!entries.length) return <p class="dim">The schedule has no videos yet.</p>;
  return (
    <ol ref={list} class="lines" aria-label="Entries">
      {entries.map((e, i) => {
        const { title } = e;
        const set = (field: keyof Entry) => (value: string) =>
          onChange(entries.map((x) => (x === e ? { ...e, [field]: value } : x)));
        /** button moves the entry to an index, or else removes it. */
        const button = (label: string, icon: IconName, to?: number) => {
          const impossible = to === -1 || to === entries.length;
          const click = () => {
            if (impossible) return;
            const next = entries.filter((x) => x !== e);
            if (to !== undefined) next.splice(to, 0, e);
            onChange(next);
            setFocus({ index: to ?? Math.min(i, next.length - 1), icon });
          };
          return (
            <button
              type="button"
              class="quiet"
              name={icon}
              aria-label={label}
              aria-disabled={impossible}
              onClick={click}
            >
              <Icon name={icon} />
            </button>
          );
        };
        return (
          <li key={e.id} class="entry">
            <div class="pick">
              <div>
                <a href={e.series ? href(["videos"], { q: title }) : href(["videos", e.video])}>{title}</a>
                {e.series && (
                  <small>{e.starts ? "A series: one episode each day" : "A series: all its episodes"}</small>
                )}
              </div>
              {!disabled && (
                <div>
                  {button(`Move ${title} up`, "up", i - 1)}
                  {button(`Move ${title} down`, "down", i + 1)}
                  {button(`Remove ${title}`, "remove")}
                </div>
              )}
            </div>
            <div class="row">
              <Field
                label={`Start of ${title}`}
                name={`schedule[${i}]`}
                options={{ "": "In turn", daily: "Daily at", once: "Once on" }}
                value={e.starts}
                onInput={set("starts")}
              />
              {e.starts === "once" && (
                <Field
                  label={`Date of ${title}`}
                  name="date"
                  type="date"
                  value={e.date}
                  onInput={set("date")}
                  required
                />
              )}
              {e.starts && (
                <Field
                  label={`Time of ${title}`}
                  name="time"
                  type="time"
                  step={e.time.length > 5 ? 1 : 60}
                  value={e.time}
                  onInput={set("time")}
                  required
                />
              )}
            </div>
          </li>
        );
      })}
    </ol>
  );
}

export function Picker({ onPick }: { onPick: (entry: Entry) => void }) {
  const [q, setQ] = useState("");
  const { rows, total = 0, error } = useVideos({ q: q.trim(), limit: 6, order: "newest" }, 10_000);
  const series = new Map(
    rows?.flatMap((v) => ("film" in v && v.series_name ? [[v.series_name, v.series ?? ""] as const] : [])),
  );
  const pick = (v: Video) => onPick({ ...parse(nameOf(v)), title: titleOf(v) });
  return (
    <>
      <input
        type="search"
        aria-label="Search videos"
        placeholder="Search videos"
        autocomplete="off"
        value={q}
        onInput={(e) => setQ(e.currentTarget.value)}
        onKeyDown={(e) => e.key === "Enter" && e.preventDefault() /* it would save the schedule */}
      />
      <Failure error={error} />
      {rows?.length === 0 && (
        <p class="dim">
          {q ? `No videos match “${q}”.` : "A schedule needs videos."} <a href={href(["videos"])}>Upload some.</a>
        </p>
      )}
      <ul class="lines" aria-label="Videos">
        {[...series].map(([name, title]) => (
          <li key={`series ${name}`} class="pick">
            <div>
              {title}
              <small>{name} · the whole series</small>
            </div>
            <button
              type="button"
              aria-label={`Add the series ${title}`}
              onClick={() => onPick({ ...parse(name), title, series: true })}
            >
              <Icon name="add" />
              Add
            </button>
          </li>
        ))}
        {rows?.map((v) => (
          <li key={nameOf(v)} class="pick">
            <div>
              {titleOf(v)}
              <small>
                {nameOf(v)} · {format.length(v.duration)}
              </small>
            </div>
            <button type="button" aria-label={`Add ${titleOf(v)}`} onClick={() => pick(v)}>
              <Icon name="add" />
              Add
            </button>
          </li>
        ))}
      </ul>
      {rows && total > rows.length && (
        <small>These are the newest of {format.count(total)}. Search to find others.</small>
      )}
    </>
  );
}
