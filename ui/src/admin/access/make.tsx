// The dialog that makes a link, and the fields that show one.
import { useState } from "preact/hooks";
import {
  api,
  body,
  ChangeButton,
  CopyField,
  Dialog,
  Field,
  Form,
  format,
  Note,
  node,
  type Schema,
  type Submit,
  usePoll,
} from "../ui";
import { nameOf } from "../videos/list";
import { PeriodField, secondsOf, sentence } from "./parts";

export type Title = { kind: "channel" | "video"; name: string };

/** plainURLs returns the URLs of a title, or of everything, where viewers need no token. */
export function plainURLs(title?: Title): Schema<"LinkURLs"> {
  const { urls, player } = node.value;
  const dir = title ? `/${title.kind === "channel" ? "live" : "vod"}/${encodeURIComponent(title.name)}` : "";
  const live = title?.kind === "channel";
  return {
    hls: dir && `${urls.viewers}${dir}/index.m3u8`,
    dash: dir && `${urls.viewers}${dir}/index.mpd`,
    steady_hls: live ? `${urls.viewers}${dir}/steady.m3u8` : "",
    steady_dash: dir && `${urls.viewers}${dir}/steady.mpd`,
    simple_dash: live ? `${urls.viewers}${dir}/simple.mpd` : "",
    ts_hls: dir && `${urls.viewers}${dir}/ts.m3u8`,
    player: player ? `${urls.viewers}/play${dir || "/"}` : "",
    embed: player && dir ? `${urls.viewers}/embed${dir}` : "",
    m3u: title ? "" : `${urls.viewers}/playlist.m3u`,
  };
}

const dashHint = "It is for players that need DASH. Titles in MPEG-TS or with AES-128 have only HLS.";
const steadyDashHint = "It is DASH for TVs, with their kind of subtitles and without low latency.";
const simpleDashHint = "It is DASH for GStreamer, mpv and FFmpeg. An encrypted channel does not have it.";
const lowLatencyHint = "It has low latency if the channel does, which needs a good connection.";
const tsHint = "It is for VLC, mpv, Kodi, IPTV apps and boxes. Most players can play it.";
const steadyHint = "It is for TVs and weak connections. Players stay a few segments behind, and stall less.";

/** MediaFields shows the URLs for other players than weir's. Only a channel has steady HLS and simple DASH. */
export function MediaFields({ urls }: { urls: Schema<"LinkURLs"> }) {
  const hlsHint = urls.steady_hls ? lowLatencyHint : "It is for Apple's devices, and for your own player.";
  return (
    <>
      {urls.hls && <CopyField label="HLS URL" value={urls.hls} hint={hlsHint} />}
      {urls.steady_hls && <CopyField label="Steady HLS URL" value={urls.steady_hls} hint={steadyHint} />}
      {urls.ts_hls && <CopyField label="HLS in MPEG-TS URL" value={urls.ts_hls} hint={tsHint} />}
      {urls.dash && <CopyField label="DASH URL" value={urls.dash} hint={dashHint} />}
      {urls.steady_dash && <CopyField label="Steady DASH URL" value={urls.steady_dash} hint={steadyDashHint} />}
      {urls.simple_dash && <CopyField label="Simple DASH URL" value={urls.simple_dash} hint={simpleDashHint} />}
    </>
  );
}

const iframe = (url: string) =>
  `<iframe src="${url}" title="Video player" allow="autoplay; fullscreen; picture-in-picture" style="width:100%;aspect-ratio:16/9;border:0"></iframe>`;

export function URLFields({ urls }: { urls: Schema<"LinkURLs"> }) {
  return (
    <>
      {urls.player && <CopyField label="Player page" value={urls.player} hint="It plays in any browser." open />}
      {urls.embed && <CopyField label="Embed code" value={iframe(urls.embed)} hint="Paste it into your site's HTML." />}
      <MediaFields urls={urls} />
      {urls.m3u && (
        <CopyField label="M3U list" value={urls.m3u} hint="It is for IPTV apps, such as TiviMate or Kodi." />
      )}
      {!urls.player && <small>To get a player page and embed code, set player.serve on the edges.</small>}
    </>
  );
}

/** MakeLink is a button that makes a link to a title, or to one that the operator chooses. */
export function MakeLink({ title }: { title?: Title }) {
  const [open, setOpen] = useState(false);
  const [made, setMade] = useState<Schema<"Link">>();
  const close = () => setOpen(false);
  const submit: Submit = async (value) => {
    const kind = title?.kind ?? value("kind");
    const request = {
      [kind]: kind === "all" || (title?.name ?? value(kind)),
      ttl: secondsOf(value, "ttl"),
      subject: value("subject") || undefined,
      streams: Number(value("streams")) || undefined,
    };
    setMade(await body(api.POST("/api/v1/links", { body: request })));
  };
  return (
    <>
      <ChangeButton icon="link" kind="primary" disabled={!node.value.links} onClick={() => setOpen(true)}>
        Make a link
      </ChangeButton>
      {open && (
        <Dialog title={title ? `Make a link to ${title.name}` : "Make a link"} onClose={close}>
          <Form verb="Make the link" submit={submit} onDone={close} onCancel={close}>
            {!title && <TitleFields />}
            <Field
              label="Viewer"
              name="subject"
              hint="It is optional. With a name you can find all their links, and revoke them at once."
            />
            <PeriodField label="Valid for" name="ttl" days={30} />
            <Field
              label="Concurrent streams"
              name="streams"
              type="number"
              min={1}
              max={100}
              placeholder="No limit"
              hint="Devices at one address count as one."
            />
          </Form>
        </Dialog>
      )}
      {!open && made?.urls && (
        <Dialog title="The link is ready" wide onClose={() => setMade(undefined)}>
          {made.expires && (
            <p>It works until {format.dateTime(made.expires)}. Copy it now, because weir does not keep it.</p>
          )}
          {made.warning && <Note tone="warn">{sentence(made.warning)}</Note>}
          <URLFields urls={made.urls} />
          <div class="row buttons">
            <button type="button" class="primary" onClick={() => setMade(undefined)}>
              Done
            </button>
          </div>
        </Dialog>
      )}
    </>
  );
}

const kinds = { all: "All channels and videos", channel: "One channel", video: "One video" };

function TitleFields() {
  const [kind, setKind] = useState("all");
  return (
    <>
      <Field label="Opens" name="kind" options={kinds} value={kind} onInput={setKind} />
      {kind !== "all" && <NameField key={kind} kind={kind} />}
    </>
  );
}

/** NameField suggests names as the operator types, where the node knows them. */
function NameField({ kind }: { kind: string }) {
  const [q, setQ] = useState("");
  const { data: names } = usePoll(
    (signal) => node.value.parts.includes("origin") && namesOf(kind, q.trim(), signal),
    [q],
    0,
  );
  const label = kind === "channel" ? "Channel" : "Video";
  const hint = q.trim() && names?.length === 0 ? `There is no such ${kind} yet. The link will work once there is.` : "";
  return <Field label={label} name={kind} value={q} onInput={setQ} suggestions={names} hint={hint} required />;
}

async function namesOf(kind: string, q: string, signal: AbortSignal) {
  const options = { params: { query: { q, limit: 20 } }, signal };
  if (kind === "channel")
    return { data: (await body(api.GET("/api/v1/channels", options))).channels.map((c) => c.channel) };
  const { films, assets } = await body(api.GET("/api/v1/vod", options));
  return { data: [...(films ?? []), ...assets].map(nameOf) };
}
