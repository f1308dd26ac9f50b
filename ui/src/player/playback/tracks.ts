// Finds a viewer's choice among the tracks of a title.
//
// A choice is a language tag. Its private subtags have the track's role and a checksum of its name, unless the language
// alone finds it, as in "en-x-ad-n1k9z".

/** Returns "de" for "de-AT", and in newer browsers also for "ger" and "deu". An unknown language is "". */
function baseOf(tag: string): string {
  if (/^und\b/.test(tag)) return "";
  try {
    return new Intl.Locale(tag).language;
  } catch {
    return tag.replace(/-.*/, ""); // It is no language tag, or the browser is old.
  }
}

export interface Track {
  label: string;
  language: string;
  /** The CHARACTERISTICS of HLS, the roles of DASH, or a native player's kind. */
  kind?: string;
  forced?: boolean;
  default?: boolean;
}

const roles = {
  ad: /describes-video|description|main-desc/,
  sdh: /describes-music|caption/,
  dialogue: /intelligibility/,
  comment: /auxiliary|commentary/,
};

/** Some sources give a role only in the name. That does not count for a commentary, which in sport is the main audio. */
function roleOf({ kind = "", label }: Track): string | undefined {
  const declared = Object.entries(roles).find(([, pattern]) => pattern.test(kind))?.[0];
  return declared ?? /\b(AD|SDH)\b/.exec(label)?.[0].toLowerCase();
}

const nameOf = ({ label }: Track) =>
  `n${[...label].reduce((sum, letter) => (131 * sum + letter.charCodeAt(0)) % 1679609, 0).toString(36)}`;

/** Returns the choice that a track stands for. */
export function choiceOf(track: Track, all: Track[]): string {
  const language = track.language || "und";
  const isPlain = !roleOf(track) && findChoice(all, language) === track;
  if (isPlain) return language;
  return [language, "x", roleOf(track), nameOf(track)].filter(Boolean).join("-");
}

/** Returns the track of a choice's language that is nearest to it: by name, by role, and then by region. */
export function findChoice<T extends Track>(all: T[], choice?: string): T | undefined {
  if (!choice) return undefined;
  const [language = "", more = ""] = choice.split("-x-");
  const wishes = more.split("-");
  const rank = (track: T) => {
    const role = roleOf(track);
    const hasRole = !!role && wishes.includes(role);
    if (track.forced || baseOf(track.language) !== baseOf(language)) return 0;
    if (wishes.includes(nameOf(track))) return 9;
    // These are not the programme's own audio, and an unknown language says nothing.
    if (!hasRole && (role === "ad" || role === "comment" || !baseOf(language))) return 0;
    return (hasRole ? 5 : role ? 1 : 3) + Number(track.language === language);
  };
  const best = Math.max(1, ...all.map(rank));
  return all.find((track) => rank(track) === best);
}

/** Returns the forced subtitles for the audio's language. If that is unknown, the default or the only ones apply. */
export function forcedFor<T extends Track>(all: T[], audio = ""): T | undefined {
  const forced = all.filter((track) => track.forced);
  if (!baseOf(audio)) return forced.find((track) => track.default || forced.length === 1);
  return forced.find((t) => t.language === audio) ?? forced.find((t) => baseOf(t.language) === baseOf(audio));
}
