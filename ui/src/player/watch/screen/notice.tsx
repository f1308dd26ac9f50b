// What the page of an event shows while that does not play.

import "./notice.css";
import type { ComponentChildren } from "preact";
import { useEffect } from "preact/hooks";
import type { Details } from "../../service/api.ts";
import { loadService, now, service } from "../../service/service.ts";
import { clock, day } from "../../texts/format.ts";
import { t } from "../../texts/texts.ts";
import type { useEvent } from "../event.ts";
import { usePolled } from "./polled.ts";

/** Waiting viewers start so many seconds after the event, when it has its first segment, and up to `spread` later. */
const firstSegment = 2;
const spread = 6;
/** For so many seconds after the end the player still watches the playlist, to go on at once if there is extra time. */
const extraTimeWithin = 120;

interface Props {
  visit: ReturnType<typeof useEvent>;
  entry: Details | null | undefined;
  /** Whether the stream has played. */
  started?: boolean;
  /** The message for a channel that is off the air. */
  children: ComponentChildren;
}

function noticeOf({ visit, entry, started }: Props) {
  const event = entry?.event;
  if (event?.cancelled || (entry === null && visit.first === "upcoming" && !started)) return "cancelled";
  if (!event) return undefined;
  if (event.state === "upcoming" && visit.held) return "upcoming";
  if (event.state === "replay" || event.state === "over" || (event.end && now() >= event.end)) return "ended";
  return started ? undefined : "late";
}

export function EventNotice(props: Props) {
  const { visit, entry, children } = props;
  const { state, start = 0, end = 0 } = entry?.event ?? {};
  const notice = noticeOf(props);
  // biome-ignore lint/correctness/useExhaustiveDependencies: each state and time has one timer.
  useEffect(() => {
    if (state === "upcoming")
      return atEdgeTime(start + firstSegment + spread * Math.random(), () => visit.note({ due: start }));
    if (state === "replay" || state === "over")
      return atEdgeTime(end + extraTimeWithin, () => visit.note({ left: end }));
  }, [entry?.name, state, start, end]);
  if (!notice) return <>{children}</>;
  return (
    <div id="event-notice" class="message" data-notice={notice} slot="centered-chrome" {...{ noautohide: "" }}>
      {notice === "upcoming" ? entry && <Countdown {...entry} /> : <h2 aria-live="polite">{t(`notice.${notice}`)}</h2>}
      {(notice === "late" || notice === "cancelled") && <p>{t(`notice.${notice}Advice`)}</p>}
      {notice === "ended" && state === "over" && <p>{t("notice.noReplay")}</p>}
      {notice === "ended" && state === "replay" && (
        <button type="button" ref={focus} onClick={() => visit.note({ replay: { start, end } })}>
          {t("notice.replay")}
        </button>
      )}
    </div>
  );
}

/** Acts at a time of the edge, unless the returned function is called. A television may set its clock meanwhile. */
function atEdgeTime(time: number, act: () => void) {
  const offset = () => Date.now() - performance.now();
  let known = offset();
  let outdated: unknown;
  const timer = setInterval(() => {
    if (Math.abs(offset() - known) > 3000) {
      known = offset();
      outdated = service.value;
      loadService();
    }
    if (service.value === outdated || !service.value?.time || now() < time) return;
    clearInterval(timer);
    act();
  }, 250);
  return () => clearInterval(timer);
}

const focus = (button: HTMLElement | null) => button?.focus();

function Countdown({ event, next, title }: Details) {
  const start = event?.start ?? 0;
  const read = () => (service.value?.time ? timeLeft(start - now()) : "");
  usePolled(read, 250);
  return (
    <>
      <h2 dir="auto">{next?.title ?? title}</h2>
      {next?.subtitle && <h3 dir="auto">{next.subtitle}</h3>}
      <p>{t("notice.when", { day: day(1000 * start), time: clock(1000 * start) })}</p>
      <p class="countdown" role="timer">
        {read()}
      </p>
      <p>{t("notice.waits")}</p>
    </>
  );
}

function timeLeft(exact: number): string {
  const seconds = Math.max(0, Math.ceil(exact));
  const hours = Math.floor(seconds / 3600);
  const minutes = Math.floor(seconds / 60) % 60;
  const two = (n: number) => `${n}`.padStart(2, "0");
  if (hours >= 48) return t("notice.days", { days: Math.floor(hours / 24), hours: hours % 24 });
  return `${hours ? `${hours}:${two(minutes)}` : minutes}:${two(seconds % 60)}`;
}
