// Lists of any length. The page has only the rows near the screen, and requests only those.

import type { ComponentChildren } from "preact";
import { useEffect, useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";
import { type Path, useAPI } from "../../service/api.ts";
import { Pending } from "./states.tsx";

/**
 * Returns the columns of a list and the height of its rows, for its width. Both lengths are in rem.
 * The height includes the ring of the focus, which a row would clip.
 */
export type Layout = (width: number) => { columns: number; height: number };

/** The space between columns, as in ui.css. */
const gap = 1;

/** Lays out cards of at least a width, whose images have a ratio of height to width, and a caption below. A phone has so many columns. */
function cards({ least, ratio, onPhone, caption }: Record<"least" | "ratio" | "onPhone" | "caption", number>): Layout {
  return (width) => {
    const columns = Math.min(10, Math.max(onPhone, Math.floor((width + gap) / (least + gap))));
    return { columns, height: ((width + gap) / columns - gap) * ratio + caption };
  };
}

export const uprightCards = cards({ least: 8.5, ratio: 3 / 2, onPhone: 3, caption: 5.2 });
export const wideCards = cards({ least: 12, ratio: 9 / 16, onPhone: 2, caption: 5.2 });

/** The rows beyond each end of the screen, to which the focus can move before the list has followed. */
const spareRows = 2;

interface Props<T> {
  layout: Layout;
  /** An item is rendered again only when it or this function changes. */
  render: (item: T) => ComponentChildren;
}

interface WindowProps<T> extends Props<T> {
  total: number;
  itemAt: (index: number) => T | undefined;
  /** Receives the index in the middle of the screen. */
  onMiddle?: (index: number) => void;
}

const range = (from: number, to: number) => Array.from({ length: to - from }, (_, i) => from + i);

/** Follows a list's columns, the pixels of its rows, and the row at the top of the screen. */
function useGeometry(layout: Layout) {
  const element = useRef<HTMLElement>(null);
  const [{ columns, height }, setShape] = useState({ columns: 1, height: 0 });
  const [top, setTop] = useState(0);
  useLayoutEffect(() => {
    let row = 1;
    let followed = 0;
    let timer = 0;
    const topRow = () => Math.max(0, Math.floor(-(element.current?.getBoundingClientRect().top ?? 0) / row));
    const follow = () => {
      followed = topRow();
      setTop(followed);
    };
    // The spare rows cover one step, so the frame that moves the focus need not wait for a new row.
    const scrolled = () => {
      clearTimeout(timer);
      if (Math.abs(topRow() - followed) >= spareRows) follow();
      else timer = setTimeout(follow, 60);
    };
    const measure = () => {
      const rem = Number.parseFloat(getComputedStyle(document.documentElement).fontSize);
      const shape = layout((element.current?.clientWidth ?? 0) / rem);
      row = Math.ceil(shape.height * rem);
      setShape({ columns: shape.columns, height: row });
      follow();
    };
    measure();
    addEventListener("resize", measure);
    addEventListener("scroll", scrolled);
    addEventListener("keydown", follow, true); // A held key repeats faster than a slow device reports scrolling.
    return () => {
      clearTimeout(timer);
      removeEventListener("resize", measure);
      removeEventListener("scroll", scrolled);
      removeEventListener("keydown", follow, true);
    };
  }, [layout]);

  return { element, columns, height, top };
}

export function Windowed<T>({ total, itemAt, layout, render, onMiddle }: WindowProps<T>) {
  const { element, columns, height, top } = useGeometry(layout);
  const rows = height && Math.ceil(total / columns);
  const onScreen = height && Math.ceil(innerHeight / height);
  const middle = (top + onScreen / 2) * columns;
  useLayoutEffect(() => onMiddle?.(middle), [onMiddle, middle]);
  const gridTemplateColumns = `repeat(${columns}, minmax(0, 1fr))`;
  return (
    <section ref={element} class="windowed" style={{ height: `${rows * height}px` }}>
      {range(Math.max(0, top - spareRows), Math.min(rows, top + onScreen + spareRows)).map((row) => (
        <div key={row} data-row style={{ top: `${row * height}px`, height: `${height}px`, gridTemplateColumns }}>
          {range(row * columns, Math.min(total, (row + 1) * columns)).map((index) => (
            <Cell key={index} item={itemAt(index)} render={render} />
          ))}
        </div>
      ))}
    </section>
  );
}

function Cell<T>({ item, render }: { item?: T; render: Props<T>["render"] }) {
  return useMemo(() => (item ? render(item) : <div class="skeleton" />), [item, render]);
}

/** Returns a value once it has stayed the same for some milliseconds. */
export function useSettled<T>(value: T, milliseconds: number): T {
  const [settled, setSettled] = useState(value);
  useEffect(() => {
    const timer = setTimeout(() => setSettled(value), milliseconds);
    return () => clearTimeout(timer);
  }, [value, milliseconds]);
  return settled;
}

interface PagedProps<P, T> extends Props<T> {
  pathOf: (page: { offset: number; limit: number }) => Path<P>;
  itemsOf: (page: P) => T[];
  /** The length of a page, which is more than a screen holds. */
  limit?: number;
  empty: ComponentChildren;
}

/** Shows a list of the API. When its paths change, the old items stay until the new arrive: give another list another key. */
export function Paged<P extends { total: number; offset: number }, T>(props: PagedProps<P, T>) {
  const { pathOf, itemsOf, limit = 100, empty, layout, render } = props;
  const [wanted, setWanted] = useState(0);
  // Dragging the scroll bar passes hundreds of pages.
  const offset = useSettled(wanted, 50);
  const kept = useRef<P[]>([]);
  const first = useAPI(pathOf({ offset, limit }), 60);
  const total = (first.data ?? kept.current[0])?.total;
  const second = useAPI(offset + limit < (total ?? 0) ? pathOf({ offset: offset + limit, limit }) : undefined, 60);
  const pages = [...new Set([first.data, second.data, ...kept.current])].filter((page) => !!page).slice(0, 4);
  kept.current = pages;

  if (total === undefined || (first.problem && !first.data)) return <Pending problem={first.problem} />;
  if (total === 0) return <>{empty}</>;
  const itemAt = (index: number) => {
    const page = pages.find((page) => page.offset === index - (index % limit));
    return page && itemsOf(page)[index % limit];
  };
  const follow = (middle: number) => setWanted(limit * Math.max(0, Math.round(middle / limit) - 1));
  return <Windowed total={total} itemAt={itemAt} layout={layout} render={render} onMiddle={follow} />;
}
