import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { test } from "node:test";
import { directions, localeFor } from "./languages.ts";

const folder = "src/player/texts";
const read = (language) => JSON.parse(readFileSync(`${folder}/${language}.json`, "utf8"));
const keysOf = (file) =>
  Object.entries(file).flatMap(([part, texts]) => Object.keys(texts).map((key) => `${part} ${key}`));
const textsOf = (file) => Object.assign({}, ...Object.values(file));
const namesIn = (text) => (text.match(/{\w+}/g) ?? []).sort();
const english = read("en");

test("each file is a language, and each language has a file", () => {
  const files = readdirSync(folder).flatMap((name) => /^(.*)\.json$/.exec(name)?.[1] ?? []);
  assert.deepEqual(files.sort(), Object.keys(directions).sort());
});

test("no key is in two sections", () => {
  assert.equal(Object.keys(textsOf(english)).length, keysOf(english).length);
});

for (const language of Object.keys(directions)) {
  test(`${language} has the keys and the placeholders of English`, () => {
    assert.deepEqual(keysOf(read(language)).sort(), keysOf(english).sort());
    const { pluralCategories } = new Intl.PluralRules(language).resolvedOptions();
    for (const [key, text] of Object.entries(textsOf(read(language)))) {
      const original = textsOf(english)[key];
      const forms = typeof text === "string" ? { other: text } : text;
      assert.deepEqual(namesIn(forms.other), namesIn(original.other ?? original), key);
      for (const [category, form] of Object.entries(forms)) {
        assert.ok(form.trim() && pluralCategories.includes(category), `${key}: ${category}`);
      }
    }
  });
}

test("the first of the browser's languages that the app has wins", () => {
  assert.equal(localeFor(["nl-BE", "fr-BE", "en"]), "fr-BE");
  assert.equal(localeFor(["es-419"]), "es-419");
  assert.equal(localeFor(["DE_at.UTF-8"]), "de-AT");
  assert.equal(localeFor(["ar-Arab-EG"]), "ar");
  assert.equal(localeFor(["ja", ""]), "en");
});
