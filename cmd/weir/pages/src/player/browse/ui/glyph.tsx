// The design's icons load before a title's first frame, so those that only the menu needs are here.

import { Icon, type IconName } from "../../../design/icons.tsx";

const paths = {
  home: "M4 11l8-7 8 7v9h-5v-6H9v6H4z",
  live: "M3 8h18v12H3zM8 3l4 5 4-5",
  guide: "M3 5h18v14H3zM3 12h18M10 5v7M15 12v7",
  movies: "M4 4h16v16H4zM8 4v16M16 4v16M4 9h4M4 15h4M16 9h4M16 15h4",
  series: "M3 10h18v10H3zM5 7h14M8 4h8",
};

export type GlyphName = keyof typeof paths | IconName;

const isOwn = (name: GlyphName): name is keyof typeof paths => name in paths;

export function Glyph({ name }: { name: GlyphName }) {
  if (!isOwn(name)) return <Icon name={name} />;
  return (
    <svg class="icon" viewBox="0 0 24 24" aria-hidden="true">
      <path d={paths[name]} />
    </svg>
  );
}
