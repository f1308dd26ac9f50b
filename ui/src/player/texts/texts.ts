// The app's texts in the browser's language. Only the player's English is in the script.

import { signal } from "@preact/signals";
import { fileURL } from "../page/scripts.ts";
import { request } from "../service/problem.ts";
import { type browsing, type controls, player as english } from "./en.json";
import { directions, localeFor } from "./languages.ts";

export type TextKey = keyof typeof english | keyof typeof controls | keyof typeof browsing;

/** A text, or its forms by the plural categories of CLDR. */
type Text = string | Record<string, string>;

/** The tag by which dates and numbers are written, such as "pt-BR". */
export const locale = localeFor(navigator.languages);
export const language = locale.replace(/-.*/, "");
export const rightToLeft = directions[language] === "rtl";

const texts = signal<Partial<Record<TextKey, Text>>>(english);

/** Returns a text with values in place of its `{names}`. The value `count` chooses the plural form. */
export function t(key: TextKey, values: Record<string, string | number> = {}): string {
  const text = texts.value[key] ?? "";
  const form = typeof text === "string" ? text : (text[pluralOf(Number(values.count))] ?? text.other ?? "");
  return form.replace(/{(\w+)}/g, (_, name) => String(values[name] ?? ""));
}

let plurals: Intl.PluralRules | undefined;

function pluralOf(count: number): string {
  plurals ??= new Intl.PluralRules(locale);
  return plurals.select(count);
}

let loading: Promise<void> | undefined;

/** Loads the file of the viewer's language once. After a failure, the next call tries again. */
export function loadTexts(): Promise<void> {
  loading ??= readTexts();
  loading.catch(() => (loading = undefined));
  return loading;
}

async function readTexts() {
  const file = await (await request(fileURL(`${language}.json`))).json();
  texts.value = { ...english, ...file.player, ...file.controls, ...file.browsing };
  document.documentElement.lang = language;
  document.documentElement.dir = rightToLeft ? "rtl" : "ltr";
}
