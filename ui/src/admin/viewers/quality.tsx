// How many watch, and how well their players report that it plays.
import { api, type Column, Figure, format, has, type Schema, usePoll } from "../ui";

type Quality = Schema<"Quality">;

export const useViewers = (channel?: string) =>
  usePoll((signal) => has("edge") && api.GET("/api/v1/viewers", { params: { query: { channel } }, signal }), [channel]);

/** countOf marks an estimate. */
export const countOf = (of?: { viewers: number; exact?: boolean }) =>
  (of?.exact === false ? "≈\u00a0" : "") + format.count(of?.viewers);

/** stalling returns the share of reporting players that stalled in the last minute. */
export const stalling = (q?: Quality) => (q?.reporting ? q.stalling / q.reporting : undefined);

export function stallTone(q?: Quality) {
  const share = stalling(q) ?? 0;
  return share >= 0.1 ? "bad" : share >= 0.02 ? "warn" : undefined;
}

const startTone = (q?: Quality) => ((q?.first_frame ?? 0) > 2 ? "warn" : undefined);

export const stallingColumn: Column<{ quality?: Quality }> = {
  title: "Stalling",
  kind: "number",
  cell: ({ quality }) => <span class={stallTone(quality)}>{format.percent(stalling(quality))}</span>,
};

export const startColumn: Column<{ quality: Quality }> = {
  title: "First frame",
  kind: "number",
  cell: ({ quality }) => <span class={startTone(quality)}>{format.duration(quality.first_frame)}</span>,
};

/** worstEdgeColumn names the edge where most of a row's players stall. */
export const worstEdgeColumn: Column<{ edges: Schema<"EdgeViewers">[] }> = {
  title: "Most stalls on",
  cell({ edges }) {
    const [worst] = edges.toSorted((a, b) => b.quality.stalling - a.quality.stalling);
    if (!worst?.quality.stalling) return null;
    return (
      <>
        {worst.edge} <span class={stallTone(worst.quality) ?? "dim"}>{format.percent(stalling(worst.quality))}</span>
      </>
    );
  },
};

export function ViewersFigure({ of }: { of?: Schema<"Viewers"> }) {
  return (
    <Figure title="Viewers" value={countOf(of)}>
      watching now
    </Figure>
  );
}

const unreported = "no reports yet";

export function StallingFigure({ of }: { of?: Quality }) {
  return (
    <Figure title="Stalling" value={format.percent(stalling(of))} tone={stallTone(of)}>
      {of?.reporting ? `of ${format.plural(of.reporting, "player")}` : unreported}
    </Figure>
  );
}

export function QualityFigures({ of: q }: { of?: Quality }) {
  return (
    <>
      <StallingFigure of={q} />
      <Figure title="Time stalled" value={format.percent(q?.watched ? q.stalled / q.watched : undefined)}>
        {q?.watched ? "of the time watched" : unreported}
      </Figure>
      <Figure title="First frame" value={format.duration(q?.first_frame)} tone={startTone(q)}>
        {q?.starts ? `${format.percent(q.slow_starts / q.starts)} took over 2\u00a0s` : unreported}
      </Figure>
      <Figure title="Bit rate" value={format.bitrate(q?.bitrate)}>
        {q?.bitrate ? "mean of the players" : unreported}
      </Figure>
      <Figure title="Latency" value={format.duration(q?.latency)}>
        {q?.latency ? "mean of the players" : unreported}
      </Figure>
    </>
  );
}
