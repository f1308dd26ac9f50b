// The view of one video.

import { LinkPanel } from "../access";
import { EncryptionCard } from "../access/encryption";
import { RightsCard } from "../access/rights";
import { ReportLink } from "../reports/link";
import {
  Action,
  ApiError,
  api,
  Badge,
  Card,
  Empty,
  Facts,
  format,
  go,
  href,
  Loaded,
  Preview,
  type Submit,
  usePoll,
  View,
} from "../ui";
import { useAdding } from "./add";
import { PosterCard, SubtitlesCard } from "./files";
import { CurrentJobs, useCurrentJobs } from "./jobs";
import type { Video } from "./list";
import { ListingCard, useListing } from "./listing";

const back = { title: "Videos", href: href(["videos"]) };

export function VideoView({ name }: { name: string }) {
  const params = { path: { name } };
  const video = usePoll<Video>((signal) => api.GET("/api/v1/vod/{name}", { params, signal }), [name], 5000);
  const listing = useListing("films", name);
  const title = listing.data?.title || name;
  const replacing = useAdding({ film: name, title });
  const jobs = useCurrentJobs().all.filter((job) => job.film === name);
  if (video.error instanceof ApiError && video.error.reason === "no_such_asset") {
    return (
      <View title={name} back={back}>
        <Card>
          <Empty icon="video" title="There is no such video">
            It was deleted, or its job is not done yet.
          </Empty>
        </Card>
      </View>
    );
  }
  const isFilm = !!video.data && "film" in video.data;
  const series = listing.data?.series;
  const remove: Submit = async (value) => {
    await api.DELETE("/api/v1/vod/{name}", { params: { ...params, query: { version: value("version") } } });
    go(["videos"]);
    return `${title} is deleted.`;
  };
  return (
    <View
      title={title}
      badge={listing.data?.hidden && <Badge>hidden</Badge>}
      back={series ? { title: series, href: href(["videos", "series", series]) } : back}
      actions={
        <>
          <ReportLink channel={`/vod/${name}`} period="30d" />
          {isFilm && listing.data && replacing.button}
          <Action
            label="Delete…"
            icon="remove"
            title={`Delete ${title}?`}
            verb="Delete"
            danger
            version={video.data?.version}
            submit={remove}
          >
            <p>Viewers can no longer start it, and scheduled channels leave it out. This cannot be undone.</p>
          </Action>
        </>
      }
    >
      {isFilm && replacing.dialog}
      <CurrentJobs all={jobs} more={false} />
      <Loaded of={video}>
        {(v) => (
          <div class="columns">
            <div class="stack">
              <Card>
                <Preview key={`${v.version} ${v.encryption} ${"film" in v && v.subtitles}`} path={v.path} />
              </Card>
              <Card title="Media">
                <Media name={name} video={v} />
              </Card>
              {"film" in v && <SubtitlesCard name={name} />}
              <PosterCard of="vod" name={name} path={listing.data?.poster} />
            </div>
            <div class="stack">
              <LinkPanel kind="video" name={name} />
              <RightsCard kind="videos" name={name} />
              <EncryptionCard kind="videos" name={name} />
              <ListingCard kind="films" name={name} of={listing} />
            </div>
          </div>
        )}
      </Loaded>
    </View>
  );
}

const languageNames = new Intl.DisplayNames("en", { type: "language" });

function language(tag: string) {
  try {
    return tag && tag !== "und" ? languageNames.of(tag) : "unknown language";
  } catch {
    return tag; // it is not valid, and is shown as the file has it
  }
}

function Media({ name, video: v }: { name: string; video: Video }) {
  const own =
    "film" in v
      ? { Audio: v.languages.map(language).join(", ") }
      : {
          "Recorded from": <a href={href(["channels", v.channel])}>{v.channel}</a>,
          Aired: `${format.dateTime(v.start)} to ${format.time(v.end)}`,
          Gaps: v.gaps > 0 && format.plural(v.gaps, "segment"),
        };
  return (
    <Facts
      of={{
        Name: name,
        Length: format.length(v.duration),
        Renditions: v.renditions.join(", "),
        ...own,
        Size: format.bytes(v.bytes),
        Added: format.dateTime(v.made),
      }}
    />
  );
}
