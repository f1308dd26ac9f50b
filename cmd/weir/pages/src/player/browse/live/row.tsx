import { useLayoutEffect, useMemo, useRef } from "preact/hooks";
import { type Entry, imageURL, type Programme, type Schema } from "../../api.ts";
import { rightToLeft, t } from "../../texts/texts.ts";
import { timesOf } from "../ui/cards.tsx";
import { Glyph } from "../ui/glyph.tsx";
import { Image } from "../ui/images.tsx";
import { playURL, programmeURL } from "../urls.ts";
import { type Cursor, slotAt } from "./keys.ts";
import { slotsOf } from "./slots.ts";

export type Row = Schema<"GridRow">;

/** Returns the style that puts a span of time at its place in a window. */
export function spanStyle(span: { from: number; to: number }, from: number, to: number) {
  const percent = (seconds: number) => `${(100 * seconds) / (to - from)}%`;
  return { [rightToLeft ? "right" : "left"]: percent(span.from - from), width: percent(span.to - span.from) };
}

interface Props extends Row {
  from: number;
  to: number;
  present: number;
  cursor: Cursor;
}

/** Shows one channel of the grid. */
export function GridRow({ channel, programmes, from, to, present, cursor }: Props) {
  const element = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => {
    if (cursor.channel === channel.name) slotAt(element.current, cursor.time)?.focus({ preventScroll: true });
  });
  const station = useMemo(() => <Station channel={channel} />, [channel]);
  return (
    <div class="epg-row">
      {station}
      <div ref={element} class="epg-slots" data-channel={channel.name}>
        {slotsOf(programmes, from, to).map(({ programme, ...slot }) => {
          const start = programme?.start ?? slot.from;
          return (
            <a
              key={start}
              id={`slot/${channel.name}/${start}`}
              class={`epg-slot ${stateOf(programme, present)}`}
              style={spanStyle(slot, from, to)}
              href={programme ? programmeURL(channel, programme) : playURL(channel)}
              data-from={slot.from}
              data-to={slot.to}
            >
              <b class="clipped" dir="auto">
                {programme?.title ?? t("guide.unknown")}
              </b>
              {programme && (
                <small class="clipped">
                  {programme.url && <Glyph name="again" />} {timesOf(programme)}
                </small>
              )}
            </a>
          );
        })}
      </div>
    </div>
  );
}

function stateOf(programme: Programme | undefined, present: number): string {
  if (!programme || (programme.end <= present && !programme.url)) return "missed";
  return programme.start <= present && present < programme.end ? "on-air" : "";
}

function Station({ channel }: { channel: Entry }) {
  return (
    <a class="epg-channel" href={playURL(channel)} tabIndex={-1}>
      <small>{channel.number}</small>
      <Image src={imageURL(channel.image)} />
      <b class="two-lines" dir="auto">
        {channel.title}
      </b>
    </a>
  );
}
