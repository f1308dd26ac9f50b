// The wordmark and the icons, drawn on a grid of 24.

const circle = "M3 12a9 9 0 1 0 18 0a9 9 0 1 0-18 0";
const paths = {
  overview: "M4 4h7v9H4zM15 4h5v5h-5zM15 13h5v7h-5zM4 17h7v3H4z",
  channel: "M3 8h18v12H3zM8 3l4 5 4-5",
  home: "M4 11l8-7 8 7v9h-5v-6H9v6H4z",
  guide: "M3 5h18v14H3zM3 12h18M10 5v7M15 12v7",
  movies: "M4 4h16v16H4zM8 4v16M16 4v16M4 9h4M4 15h4M16 9h4M16 15h4",
  series: "M3 10h18v10H3zM5 7h14M8 4h8",
  video: "M3 5h18v14H3zM10 9l5 3-5 3z",
  calendar: "M4 6h16v15H4zM4 11h16M8 3v5M16 3v5",
  clock: `${circle}M12 7v5l3 2`,
  viewers: "M5.5 8a3.5 3.5 0 1 0 7 0a3.5 3.5 0 1 0-7 0M2 20c0-7 14-7 14 0M16 5c3 1 3 5 0 6M19 15c2 1 3 3 3 5",
  person: "M8 8a4 4 0 1 0 8 0a4 4 0 1 0-8 0M4 21c0-8 16-8 16 0",
  machine: "M3 4h18v6H3zM3 14h18v6H3zM7 7h.1M7 17h.1",
  settings: "M3 7h10M19 7h2M13 7a3 3 0 1 0 6 0a3 3 0 1 0-6 0M3 17h2M11 17h10M5 17a3 3 0 1 0 6 0a3 3 0 1 0-6 0",
  key: "M3 16a4.5 4.5 0 1 0 9 0a4.5 4.5 0 1 0-9 0M11 12.5L20 4M16.5 7.5l3 3",
  link: "M9 15l6-6M11 6l1-1c5-4 11 2 7 7l-1 1M13 18l-1 1c-5 4-11-2-7-7l1-1",
  lock: "M5 11h14v10H5zM8 11V7a4 4 0 0 1 8 0v4",
  list: "M9 6h12M9 12h12M9 18h12M4 6h.1M4 12h.1M4 18h.1",
  search: "M4 10.5a6.5 6.5 0 1 0 13 0a6.5 6.5 0 1 0-13 0M15.5 15.5L21 21",
  add: "M12 5v14M5 12h14",
  edit: "M4 20l1-5L16 4l4 4L9 19zM13 7l4 4",
  remove: "M4 7h16M9 7V4h6v3M6 7l1 13h10l1-13",
  copy: "M9 9h11v11H9zM5 15H4V4h11v1",
  upload: "M12 16V4M7 9l5-5 5 5M4 16v4h16v-4",
  download: "M12 4v12M7 11l5 5 5-5M4 16v4h16v-4",
  report: "M4 4v16h16M9 16v-4M14 16V7M19 16v-6",
  open: "M14 4h6v6M20 4l-9 9M10 5H4v15h15v-6",
  play: "M7 4l13 8-13 8z",
  again: "M4 4v5h5M4.5 9a8 8 0 1 1 0 6",
  restart: "M19 5L9 12l10 7zM5 5v14",
  letters: "M2 19L8 5l6 14M4 14h8M15 19l3.5-8L22 19M16 17h5",
  skip: "M5 5l10 7-10 7zM19 5v14",
  heart: "M12 20C-4 10 6-1 12 7c6-8 16 3 0 13z",
  stop: "M6 6h12v12H6z",
  record: `${circle}M10 12a2 2 0 1 0 4 0a2 2 0 1 0-4 0`,
  check: "M5 13l4 4L19 7",
  close: "M6 6l12 12M18 6L6 18",
  menu: "M4 7h16M4 12h16M4 17h16",
  left: "M15 5l-7 7 7 7",
  right: "M9 5l7 7-7 7",
  up: "M5 15l7-7 7 7",
  down: "M5 9l7 7 7-7",
  warning: "M12 4L2.5 20h19zM12 10v4M12 17h.1",
  info: `${circle}M12 11v5M12 8h.1`,
  theme: `${circle}M12 3v18M12 8l5-3M12 13l8-5M12 18l9-5`,
  leave: "M10 4H4v16h6M10 12h11M17 8l4 4-4 4",
};

export type IconName = keyof typeof paths;

/** Icon is decoration: the text beside it, or an aria-label, says what it means. */
export function Icon({ name }: { name: IconName }) {
  return (
    <svg class="icon" viewBox="0 0 24 24" aria-hidden="true">
      <path d={paths[name]} />
    </svg>
  );
}

/** Wordmark shows water that flows over a weir, and the name. */
export function Wordmark() {
  return (
    <span class="wordmark">
      <svg viewBox="0 0 24 24" aria-hidden="true">
        <rect width="24" height="24" rx="6" fill="#1493b8" />
        <path
          d="M5 7h5c5 0 3 6 9 6M5 11h3c5 0 3 6 9 6h2"
          fill="none"
          stroke="#fff"
          stroke-width="2"
          stroke-linecap="round"
        />
      </svg>
      weir
    </span>
  );
}
