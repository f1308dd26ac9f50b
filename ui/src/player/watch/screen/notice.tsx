// What the page of an event shows while that does not play.

import "./notice.css";
import { useEffect } from "preact/hooks";
import type { Details } from "../../service/api.ts";
import { now, service } from "../../service/service.ts";
import { clock, day } from "../../texts/format.ts";
import { t } from "../../texts/texts.ts";
import type { Notice } from "../event.ts";
import { usePolled } from "./polled.ts";

/** For so many seconds after the end the player still watches the playlist, to go on at once if there is extra time. */
const extraTimeWithin = 120;

interface Props {
  notice: Notice;
  entry: Details | null | undefined;
  playReplay(): void;
  leave(): void;
}

export function EventNotice({ notice, entry, playReplay, leave }: Props) {
  const state = entry?.event?.state;
  const isOver = state === "replay" || state === "over";
  // biome-ignore lint/correctness/useExhaustiveDependencies: the time counts from the end.
  useEffect(() => {
    if (!isOver) return;
    const timer = setTimeout(leave, 1000 * extraTimeWithin);
    return () => clearTimeout(timer);
  }, [isOver]);
  return (
    <div id="event-notice" class="message" data-notice={notice} slot="centered-chrome" {...{ noautohide: "" }}>
      {notice === "upcoming" ? entry && <Countdown {...entry} /> : <h2 aria-live="polite">{t(`notice.${notice}`)}</h2>}
      {(notice === "late" || notice === "cancelled") && <p>{t(`notice.${notice}Advice`)}</p>}
      {notice === "ended" && state === "over" && <p>{t("notice.noReplay")}</p>}
      {notice === "ended" && state === "replay" && (
        <button type="button" ref={focus} onClick={playReplay}>
          {t("notice.replay")}
        </button>
      )}
    </div>
  );
}

const focus = (button: HTMLElement | null) => button?.focus();

function Countdown({ event, next, title }: Details) {
  const start = event?.start ?? 0;
  const read = () => (service.value?.time ? timeLeft(start - now()) : "");
  usePolled(read, 250);
  const programme = next as (typeof next & { subtitle?: string }) | undefined;
  return (
    <>
      <h2 dir="auto">{programme?.title ?? title}</h2>
      {programme?.subtitle && <h3 dir="auto">{programme.subtitle}</h3>}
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
