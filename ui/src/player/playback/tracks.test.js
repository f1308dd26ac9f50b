import assert from "node:assert/strict";
import test from "node:test";
import { choiceOf, findChoice, forcedFor } from "./tracks.ts";

const track = (language, label = language, more = {}) => ({ language, label, ...more });

test("a language is found however a title spells it", () => {
  const tracks = [track(""), track("de", "de", { forced: true }), track("ger"), track("pt-PT"), track("pt-BR")];
  for (const [wanted, index] of Object.entries({ de: 2, "pt-BR": 4, pt: 3, fr: -1, off: -1, "": -1, "?": -1 })) {
    assert.equal(findChoice(tracks, wanted), tracks[index], wanted);
  }
});

test("a role that was chosen with one engine is found with the others, under another name", () => {
  const kinds = [
    ["public.accessibility.describes-video", "description,alternate", "main-desc"],
    ["public.accessibility.transcribes-spoken-dialog,public.accessibility.describes-music-and-sound", "captions"],
    ["public.auxiliary-content", "commentary"],
    ["public.accessibility.enhances-speech-intelligibility", "enhanced-audio-intelligibility"],
  ];
  for (const [role, [first, ...others]] of kinds.entries()) {
    const chosen = track("en", "Chosen", { kind: first });
    const choice = choiceOf(chosen, [track("en"), chosen]);
    for (const kind of others) {
      const rest = kinds.filter((_, i) => i !== role).map(([kind]) => track("en", "Other", { kind }));
      const next = [...rest, track("en"), track("eng", "Wanted", { kind })];
      assert.equal(findChoice(next, choice).label, "Wanted", kind);
      assert.equal(findChoice(next.slice(0, -1), choice).label, "en", kind);
      assert.equal(findChoice(next, "en").label, "en", kind);
    }
    assert.equal(new Intl.Locale(choice).language, "en", "the choice is a language tag");
  }
});

test("tracks of one language, or of none, are told apart by their names", () => {
  for (const language of ["en", ""]) {
    const tracks = [track(language, "Commentary"), track(language, "Stadium")];
    assert.equal(findChoice(tracks, choiceOf(tracks[1], tracks)), tracks[1]);
    assert.equal(findChoice(tracks, choiceOf(tracks[0], tracks)), tracks[0]);
  }
  const tracks = [track("en"), track("de")];
  assert.equal(choiceOf(tracks[1], tracks), "de");
});

test("nobody gets a commentary or an audio description for its language alone", () => {
  assert.equal(findChoice([track("en", "a", { kind: "commentary" }), track("en", "English (AD)")], "en"), undefined);
});

test("forced subtitles are those of the audio's language", () => {
  const tracks = [track("de"), track("en", "en", { forced: true, default: true }), track("ger", "", { forced: true })];
  for (const [audio, index] of Object.entries({ de: 2, "en-GB": 1, fr: -1, und: 1, "": 1 })) {
    assert.equal(forcedFor(tracks, audio), tracks[index], audio);
  }
});
