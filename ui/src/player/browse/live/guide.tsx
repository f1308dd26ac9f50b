// The EPG as a grid. It shows a window of time that fits the screen, and moves that instead of scrolling sideways.

import "./guide.css";
import { useCallback, useEffect, useRef, useState } from "preact/hooks";
import { Icon } from "../../../design/icons.tsx";
import { navigate, param } from "../../page/router.ts";
import { endpoint } from "../../service/api.ts";
import { now } from "../../service/service.ts";
import { clock, day } from "../../texts/format.ts";
import { rightToLeft, t } from "../../texts/texts.ts";
import { ByGenre, Chip, Chips } from "../ui/chips.tsx";
import { Empty, Heading } from "../ui/states.tsx";
import { type Layout, Paged } from "../ui/windowed.tsx";
import { changedURL } from "../urls.ts";
import { useGridKeys } from "./keys.ts";
import { GridRow, type Row, spanStyle } from "./row.tsx";

const halfHour = 1800;
const hour = 3600;
const aDay = 24 * hour;
/** Programmes are requested for whole blocks around the window, so that it moves without waiting. */
const block = 3 * hour;

const rows: Layout = () => ({ columns: 1, height: 3.8 });
const spanOfScreen = () => (innerWidth < 700 ? hour : 2.5 * hour);
const floor = (time: number, step: number) => step * Math.floor(time / step);

export function Guide() {
  const { span, present } = useWindowAndClock();
  const group = param("genre");
  const asked = Number(param("from"));
  const from = floor(Math.abs(asked - present) < 400 * aDay ? asked : present, halfHour);
  const to = from + span;
  const shift = (seconds: number) => navigate(changedURL({ from: from + seconds }), { replace: true });
  const cursor = useGridKeys(from, to, shift);
  const render = useCallback(
    (row: Row) => <GridRow {...row} from={from} to={to} present={present} cursor={cursor} />,
    [from, to, present, cursor],
  );
  const loaded = { from: floor(from, block) - block, to: floor(from, block) + 3 * block };
  const swipe = useSwipe((sign) => shift(sign * hour));
  return (
    <>
      <div class="view-head">
        <Heading text={t("view.guide")} />
        <Chips label={t("guide.day")}>
          <Chip text={t("guide.dayBefore")} to={{ from: from - aDay }} />
          <Chip text={t("guide.now")} to={{ from: undefined }} current={from <= present && present < to} />
          <Chip text={t("guide.dayAfter")} to={{ from: from + aDay }} />
        </Chips>
      </div>
      <ByGenre list="channels">
        <div class="epg" {...swipe}>
          <Ruler from={from} to={to} present={present} shift={shift} />
          <Paged
            key={group}
            pathOf={(page) => endpoint("grid", { group, ...loaded, ...page })}
            itemsOf={(page) => page.rows}
            limit={40}
            layout={rows}
            render={render}
            empty={<Empty icon="guide" text={t("list.empty")} />}
          />
        </div>
      </ByGenre>
    </>
  );
}

/** Returns how many seconds fit the screen, and the present time. */
function useWindowAndClock() {
  const [span, setSpan] = useState(spanOfScreen);
  const [present, setPresent] = useState(now);
  useEffect(() => {
    const resize = () => setSpan(spanOfScreen());
    const timer = setInterval(() => setPresent(now()), 30_000);
    addEventListener("resize", resize);
    return () => {
      clearInterval(timer);
      removeEventListener("resize", resize);
    };
  }, []);
  return { span, present };
}

/** Returns the handlers that report a swipe towards later times as 1, and towards earlier ones as -1. */
function useSwipe(swiped: (sign: number) => void) {
  const began = useRef<Touch | undefined>(undefined);
  return {
    onTouchStart: (event: TouchEvent) => {
      began.current = event.touches[0];
    },
    onTouchEnd: (event: TouchEvent) => {
      const ended = event.changedTouches[0];
      if (!began.current || !ended) return;
      const across = began.current.clientX - ended.clientX;
      const down = began.current.clientY - ended.clientY;
      if (Math.abs(across) > Math.max(50, 2 * Math.abs(down))) swiped(Math.sign(rightToLeft ? -across : across));
    },
  };
}

function Ruler({
  from,
  to,
  present,
  shift,
}: {
  from: number;
  to: number;
  present: number;
  shift: (by: number) => void;
}) {
  const ticks = Array.from({ length: (to - from) / halfHour }, (_, i) => from + i * halfHour);
  return (
    <div class="epg-ruler epg-row lrud-ignore">
      <div>
        <b>{day(1000 * from)}</b>
        <button type="button" aria-label={t("guide.earlier")} onClick={() => shift(-hour)}>
          <Icon name={rightToLeft ? "right" : "left"} />
        </button>
      </div>
      <div class="epg-slots">
        {ticks.map((tick) => (
          <small key={tick - from} style={spanStyle({ from: tick, to: tick + halfHour }, from, to)}>
            {clock(1000 * tick)}
          </small>
        ))}
        {present > from && <span class="elapsed" style={spanStyle({ from, to: Math.min(to, present) }, from, to)} />}
        <button type="button" aria-label={t("guide.later")} onClick={() => shift(hour)}>
          <Icon name={rightToLeft ? "left" : "right"} />
        </button>
      </div>
    </div>
  );
}
