import assert from "node:assert/strict";
import test from "node:test";
import { inLanguage } from "./tracks.ts";

test("a language is found however a title spells it", () => {
  const tracks = [{}, { lang: "de", forced: true }, { lang: "ger" }, { lang: "pt-PT" }, { language: "pt-BR" }];
  for (const [wanted, index] of Object.entries({ de: 2, "pt-BR": 4, pt: 3, fr: -1, off: -1, "": -1, "?": -1 })) {
    assert.equal(inLanguage(tracks, wanted), tracks[index], wanted);
  }
});
