// Changes to another title in place: by a step, by a channel's number, or back to the last channel.

import { useEffect, useRef, useState } from "preact/hooks";
import { viewings } from "../../memory/memory.ts";
import { navigate, param } from "../../page/router.ts";
import { type Details, endpoint, get } from "../../service/api.ts";
import { explain } from "../../service/explain.ts";
import { type Kind, pageURL } from "../../service/link.ts";
import { problemOf } from "../../service/problem.ts";
import { t } from "../../texts/texts.ts";
import type { Showing } from "./showing.ts";

/** A number is complete after so many milliseconds without a digit. */
const digitPause = 1500;

/** Plays a title instead of the present one, so that Back leaves the player. */
export function switchTo({ kind, name }: { kind: string; name: string }, start?: number) {
  navigate(pageURL({ kind: kind as Kind, name }, { start }), { replace: true });
}

export type Zap = (step: 1 | -1) => void;

/** Returns a function that goes to the next or the previous title. Steps wait until the neighbours are known. */
export function useZap(entry: Details | null | undefined): Zap {
  const steps = useRef(0);
  const proceed = () => {
    if (entry === undefined || !steps.current) return;
    const neighbour = steps.current > 0 ? entry?.following : entry?.preceding;
    const moves = neighbour && neighbour.name !== entry?.name;
    steps.current = moves ? steps.current - Math.sign(steps.current) : 0;
    if (moves) switchTo(neighbour);
  };
  useEffect(proceed, [entry]);
  return (step) => {
    // A key that was held down must not go on zapping for long.
    if (Math.abs(steps.current + step) <= 5) steps.current += step;
    proceed();
  };
}

/** The two channels that this page has shown last, the latest first, each with the start of its past programme. */
let visited: { name: string; start?: number }[] = [];

/** Returns a function that goes to the channel before this title. A page that has shown none asks the history. */
export function useLastChannel({ kind, name, past }: Showing) {
  const isOther = (other: { name: string }) => kind !== "live" || other.name !== name;
  const start = param("start") ? past?.start : undefined;
  useEffect(() => {
    if (kind === "live") visited = [{ name, start }, ...visited.filter((other) => other.name !== name)].slice(0, 2);
  }, [kind, name, start]);
  return () => {
    const channels = viewings().flatMap((viewing) =>
      viewing.kind === "live" ? { name: viewing.name, start: undefined } : [],
    );
    const last = [...visited, ...channels].find(isOther);
    if (last) switchTo({ kind: "live", name: last.name }, last.start);
  };
}

export type Dial = ReturnType<typeof useDial>;

/** Collects digits, and tunes to that number, or for 0 to the last channel. `text` is the digits, or why they led nowhere. */
export function useDial(tuned: () => void, toLastChannel: () => void) {
  const [digits, setDigits] = useState("");
  const [notice, setNotice] = useState("");
  const timer = useRef(0);
  const after = (action: () => void) => {
    clearTimeout(timer.current);
    timer.current = setTimeout(action, digitPause);
  };
  const cancel = () => {
    clearTimeout(timer.current);
    setDigits("");
    setNotice("");
  };
  const tune = async (number: number) => {
    cancel();
    if (number === 0) {
      tuned();
      return toLastChannel();
    }
    const mine = timer.current;
    const found = await get(endpoint("channels", { number, limit: 1 })).then(
      ({ titles }) => titles.find((title) => title.number === number) ?? t("screen.noNumber", { number }),
      (error) => explain(problemOf(error))[0],
    );
    if (mine !== timer.current) return; // The viewer has begun another number, or has left.
    if (typeof found === "string") {
      setNotice(found);
      return after(cancel);
    }
    tuned();
    switchTo(found);
  };
  useEffect(
    () => () => {
      clearTimeout(timer.current);
      timer.current = 0;
    },
    [],
  );
  const add = (digit: string) => {
    const longer = (digits + digit).slice(-6);
    setDigits(longer);
    after(() => tune(Number(longer)));
  };
  return { digits, text: digits || notice, add, cancel, confirm: () => tune(Number(digits)) };
}
