/** A part of a row of the grid, in Unix seconds. One without a programme is a gap in the EPG. */
export interface Slot<P> {
  from: number;
  to: number;
  programme?: P;
}

/** A gap of fewer seconds is too narrow to read, and the focus passes over it. */
const leastGap = 300;

/** Cuts programmes, which are in order, to a window. Gaps become slots too, so that every channel can have the focus. */
export function slotsOf<P extends { start: number; end: number }>(
  programmes: P[],
  from: number,
  to: number,
): Slot<P>[] {
  const slots: Slot<P>[] = [];
  let reached = from;
  for (const programme of programmes.filter(({ start, end }) => end > from && start < to)) {
    if (programme.start - reached >= leastGap) slots.push({ from: reached, to: programme.start });
    reached = Math.min(to, programme.end);
    slots.push({ from: Math.max(from, programme.start), to: reached, programme });
  }
  if (to - reached >= leastGap) slots.push({ from: reached, to });
  return slots;
}
