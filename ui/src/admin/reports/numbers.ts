// What the report's views compute from the API's numbers.

/** change returns by what share a figure has grown, as a text. It has none where that means nothing. */
export function change(now?: number | null, before?: number | null) {
  if (typeof now !== "number" || !before) return undefined;
  const percent = Math.round((100 * (now - before)) / before);
  if (percent >= 900) return `×\u00a0${Math.round(now / before).toLocaleString("en")}`;
  return `${percent > 0 ? "+" : percent < 0 ? "−" : "±"}${Math.abs(percent)}\u00a0%`;
}

type Step = { start: string; length: number };

/**
 * outline returns the corners of a curve's steps within a period, as times in milliseconds with their values. The API
 * leaves out the steps in which nothing was counted, and these get the value `idle`. After `counted` they are not known.
 */
export function outline<S extends Step>(
  of: { from: string; to: string; curve: S[] },
  value: (step: S) => number | null,
  idle: 0 | null,
  counted = Number.POSITIVE_INFINITY,
) {
  const corners: [number, number | null][] = [];
  const end = Date.parse(of.to);
  let reached = Date.parse(of.from);
  function extend(until: number, n: number | null) {
    const to = Math.min(until, end);
    if (to <= reached) return;
    corners.push([reached, n], [to, n]);
    reached = to;
  }
  for (const step of of.curve) {
    const start = Date.parse(step.start);
    extend(start, idle);
    extend(start + 1000 * step.length, value(step));
  }
  extend(counted, idle);
  extend(end, null);
  return corners;
}

/** stillWatching turns the playbacks that ended in each tenth of a video into the share that reached each tenth. */
export function stillWatching(ended: number[]) {
  const from = (tenth: number) => ended.slice(tenth).reduce((sum, n) => sum + n, 0);
  return ended.map((_, tenth) => from(tenth) / (from(0) || 1));
}

const cents = new Intl.NumberFormat("en", { minimumFractionDigits: 2, maximumFractionDigits: 2 });

/** money formats a cost, which is an estimate. The currency is the operator's text, and need not be a code. */
export function money(amount?: number | null, currency = "") {
  if (typeof amount !== "number") return "–";
  const parts = amount >= 0.005 ? ["≈", cents.format(amount)] : amount > 0 ? ["<", "0.01"] : ["0"];
  return [...parts, currency].filter(Boolean).join("\u00a0");
}
