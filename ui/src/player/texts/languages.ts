/** The languages that have a file in this folder, and the direction in which each is read. */
export const directions: Record<string, "ltr" | "rtl"> = {
  en: "ltr",
  es: "ltr",
  de: "ltr",
  fr: "ltr",
  pt: "ltr",
  ar: "rtl",
};

/** Returns the first of a browser's languages that the app has, with its region. Televisions report tags that Intl refuses, such as "de_DE". */
export function localeFor(wanted: readonly string[]): string {
  for (const tag of wanted) {
    const [language = "", region = ""] = tag.toLowerCase().split(/[-_.@]/);
    if (directions[language])
      return /^([a-z]{2}|\d{3})$/.test(region) ? `${language}-${region.toUpperCase()}` : language;
  }
  return "en";
}
