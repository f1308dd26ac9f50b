// Finds a viewer's language among the tracks of a title.

/** Returns "de" for "de-AT", and in newer browsers also for "ger" and "deu". */
function baseOf(tag: string): string {
  try {
    return new Intl.Locale(tag).language;
  } catch {
    return tag; // It is no language tag.
  }
}

export interface Track {
  lang?: string;
  language?: string;
  forced?: boolean;
  default?: boolean;
}

/** Returns the first track in a language, of the same region if there is one. Forced subtitles do not count. */
export function inLanguage<T extends Track>(tracks: T[], wanted?: string): T | undefined {
  if (!wanted) return undefined;
  const whole = tracks.filter(({ forced }) => !forced);
  const tagOf = (track: T) => track.lang ?? track.language ?? "";
  return whole.find((t) => tagOf(t) === wanted) ?? whole.find((t) => baseOf(tagOf(t)) === baseOf(wanted));
}
