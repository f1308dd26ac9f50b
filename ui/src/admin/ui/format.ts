// Figures as text. What is not known is a dash.
import { now } from "./api";

type Maybe<T> = T | null | undefined;

const known = (format: (n: number) => string) => (n: Maybe<number>) =>
  typeof n === "number" && Number.isFinite(n) ? format(n).replaceAll(" ", "\u00a0") : "–";

const scaled = (base: number, units: string[]) =>
  known((n) => {
    const power = Math.min(units.length - 1, Math.floor(Math.log(Math.max(1, n)) / Math.log(base)));
    const value = n / base ** power;
    return `${value.toFixed(power > 0 && value < 10 ? 1 : 0)} ${units[power]}`;
  });

const numbers = new Intl.NumberFormat("en", { maximumFractionDigits: 1 });

export const count = known(numbers.format);
export const plural = (n: number, one: string, many = `${one}s`) => `${count(n)} ${n === 1 ? one : many}`;
export const bytes = scaled(1024, ["B", "KiB", "MiB", "GiB", "TiB", "PiB"]);
/** traffic formats bytes in decimal units, by which most CDNs bill. */
export const traffic = scaled(1000, ["B", "kB", "MB", "GB", "TB", "PB"]);
export const bitrate = scaled(1000, ["bit/s", "kbit/s", "Mbit/s", "Gbit/s", "Tbit/s"]);

/** percent formats a share from 0 to 1. */
export const percent = known((f) =>
  f > 0 && f < 0.0005 ? "< 0.1 %" : `${(100 * f).toFixed(f > 0 && f < 0.1 ? 1 : 0)} %`,
);

/** duration rounds seconds to one unit: 0.8 s, 5 min, 3 h, 7 days. */
export const duration = known((s) => {
  if (s < 120) return `${count(s < 10 ? s : Math.round(s))} s`;
  if (s < 7200) return `${Math.round(s / 60)} min`;
  return s < 172800 ? `${Math.round(s / 3600)} h` : `${count(Math.round(s / 86400))} days`;
});

/** length formats seconds as a video's length: 1:32:05. */
export const length = known((s) => {
  const two = (n: number) => String(Math.floor(n) % 60).padStart(2, "0");
  return s < 3600 ? `${Math.floor(s / 60)}:${two(s)}` : `${Math.floor(s / 3600)}:${two(s / 60)}:${two(s)}`;
});

type Time = Maybe<string | number>;

const milliseconds = (t: Time) => (typeof t === "string" ? Date.parse(t) : (t ?? Number.NaN));

function times(options: Intl.DateTimeFormatOptions) {
  const format = new Intl.DateTimeFormat("en-GB", options);
  return (t: Time) => (Number.isFinite(milliseconds(t)) ? format.format(milliseconds(t)) : "–");
}

// These take RFC 3339 or milliseconds, and show the browser's time zone.
export const clock = times({ timeStyle: "medium" });
export const time = times({ timeStyle: "short" });
export const date = times({ dateStyle: "medium" });
export const dateTime = times({ dateStyle: "medium", timeStyle: "short" });
export const since = (t: Time) => duration(Math.round(Math.max(0, now() - milliseconds(t)) / 1000));
export const ago = (t: Time) => (t ? `${since(t)} ago` : "–");

/** channelNumber returns a number such as 7 or 7.1, or "". */
export const channelNumber = (c: { number?: number; sub_number?: number }) =>
  c.number ? [c.number, c.sub_number].filter(Boolean).join(".") : "";

/** words turns a state of the API, such as on_air, into words. */
export const words = (state: string) => state.replaceAll("_", " ");
export const capital = (text: string) => text.charAt(0).toUpperCase() + text.slice(1);
export const host = (url: string) => url.replace(/^\w+:\/\//, "");

const regions = new Intl.DisplayNames("en", { type: "region" });

/** country names the country of an ISO 3166-1 code, and leaves any other text as it is. */
export const country = (code: string) => (/^[A-Z]{2}$/.test(code) && regions.of(code)) || code;
