import { useComputed } from "@preact/signals";
import { useLayoutEffect, useMemo, useRef } from "preact/hooks";
import { Icon } from "../../../design/icons.tsx";
import { type Entry, imageURL, type Programme, type Schema } from "../../service/api.ts";
import { fullTitle } from "../../texts/programmes.ts";
import { rightToLeft, t } from "../../texts/texts.ts";
import { Facts, timesOf } from "../ui/cards.tsx";
import { Image } from "../ui/images.tsx";
import { playURL, programmeURL } from "../urls.ts";
import { type Cursor, slotAt } from "./keys.ts";
import { type Slot, slotsOf } from "./slots.ts";

export type Row = Schema<"GridRow">;

/** Returns the style that puts a span of time at its position in a window. */
export function spanStyle(span: { from: number; to: number }, from: number, to: number) {
  const percent = (seconds: number) => `${(100 * seconds) / (to - from)}%`;
  return { [rightToLeft ? "right" : "left"]: percent(span.from - from), width: percent(span.to - span.from) };
}

/** Returns the style of a slot. One in the later half holds on to its end, so that it stays in the window when it grows. */
function slotStyle(slot: { from: number; to: number }, from: number, to: number) {
  if (slot.from + slot.to <= from + to) return spanStyle(slot, from, to);
  const percent = (seconds: number) => `${(100 * seconds) / (to - from)}%`;
  return { [rightToLeft ? "left" : "right"]: percent(to - slot.to), width: percent(slot.to - slot.from) };
}

interface Props extends Row {
  from: number;
  to: number;
  present: number;
  cursor: Cursor;
}

/** Returns the same object for as long as its content stays the same. */
function useStable<T>(value: T): T {
  const kept = useRef(value);
  if (kept.current !== value && JSON.stringify(kept.current) !== JSON.stringify(value)) kept.current = value;
  return kept.current;
}

/** Shows one channel of the grid. A response that repeats what the row shows renders none of its slots again. */
export function GridRow({ programmes, present, cursor, ...shown }: Props) {
  const channel = useStable(shown.channel);
  const lead = useComputed(() => (cursor.lead.value?.channel === channel.name ? cursor.lead.value : undefined));
  const from = lead.value?.from ?? shown.from;
  const to = from + shown.to - shown.from;
  const element = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => {
    const hasFocus = cursor.channel === channel.name && document.activeElement?.matches("body, .epg-slot");
    if (hasFocus) slotAt(element.current, cursor.time)?.focus({ preventScroll: true });
  });
  const station = useMemo(() => <Station channel={channel} />, [channel]);
  const slots = useStable(slotsOf(programmes, from, to));
  const links = useMemo(
    () =>
      slots.map((slot) => (
        <SlotLink
          key={slot.programme?.start ?? slot.from}
          {...slot}
          channel={channel}
          style={slotStyle(slot, from, to)}
          state={stateOf(slot.programme, present)}
        />
      )),
    [slots, channel, from, to, present],
  );
  return (
    <div class="epg-row">
      {station}
      <div ref={element} class="epg-slots" data-channel={channel.name}>
        {links}
      </div>
    </div>
  );
}

interface SlotProps extends Slot<Programme> {
  channel: Entry;
  style: ReturnType<typeof spanStyle>;
  state: string;
}

/** When the window moves, most slots only change their position. */
function SlotLink({ channel, from, to, style, state, ...slot }: SlotProps) {
  const programme = useStable(slot.programme);
  const href = useMemo(() => (programme ? programmeURL(channel, programme) : playURL(channel)), [channel, programme]);
  const label = useMemo(() => <Label programme={programme} />, [programme]);
  return (
    <a
      id={`slot/${channel.name}/${programme?.start ?? from}`}
      class={`epg-slot ${state}`}
      style={style}
      href={href}
      data-from={from}
      data-to={to}
    >
      {label}
    </a>
  );
}

function Label({ programme }: { programme?: Programme }) {
  // It is a background, which a browser loads only when the slot has the focus.
  const still = imageURL(programme?.image);
  const note = programme?.locked ? t("problem.age_limit") : programme?.categories?.[0];
  return (
    <>
      {still && <span class="epg-still" style={{ backgroundImage: `url("${still}")` }} />}
      <b class="clipped" dir="auto">
        {programme ? fullTitle(programme) : t("guide.unknown")}
      </b>
      {programme && (
        <small class="clipped">
          {programme.url && <Icon name="again" />} <Facts of={[timesOf(programme), note]} />
        </small>
      )}
    </>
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
