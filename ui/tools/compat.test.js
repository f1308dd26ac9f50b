import assert from "node:assert/strict";
import { mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import test from "node:test";
import { inBundle, inSources } from "./scripts.js";
import { inStyles } from "./styles.js";

const names = (findings) => findings.map(({ name }) => name);

test("newer styles are found, but not within @supports", () => {
  for (const [text, want] of Object.entries({
    "a{--ink:light-dark(red,blue)}": ["light-dark()"],
    "a{color:color-mix(in srgb,red,blue)}": ["color-mix()"],
    "a:has(b){aspect-ratio:1;height:1dvh}": [":has", "aspect-ratio", "dvh"],
    "a{overflow:clip}": ["overflow: clip"],
    ".a{display:flex}b .a{gap:1px}": ["gap with flex"],
    "@layer a{}": ["@layer"],
    "a{display:grid;gap:min(1px,1vw)}": [],
    "@supports selector(:has(b)){a:has(b){color:red}}": [],
  })) {
    assert.deepEqual(names(inStyles(text)), want, text);
  }
});

test("a pseudo-class after ::part() is found, also within @supports and in a library", () => {
  for (const [text, want] of Object.entries({
    ".keys .player ::part(menu-item):focus{color:red}": ["::part():focus"],
    "a,b::part(c):hover{color:red}": ["::part():hover"],
    "@supports (color:red){::part(a):focus-within{color:red}}": ["::part():focus-within"],
    "a:focus::part(b),::part(b)::after{color:red}": [],
  })) {
    assert.deepEqual(names(inStyles(text)), want, text);
    assert.deepEqual(names(inBundle(`a.innerHTML="<style>${text}</style>"`)), want, text);
  }
});

test("newer APIs are found in a library", () => {
  const text = 'a.at(-1);Object.hasOwn(a,b);new WeakRef(a);a.matches(":is(b)");a.flat();a.at=1';
  assert.deepEqual(names(inBundle(text)), [".at()", "Object.hasOwn", "WeakRef", ":is"]);
});

test("newer APIs are found by their types", () => {
  using directory = mkdtempDisposableSync(`${tmpdir()}/compat`);
  const lines = {
    "const signal = AbortSignal.timeout(1)": "AbortSignal.timeout",
    "document.body.addEventListener('click', () => {}, { signal })": "EventTarget.addEventListener({signal})",
    "document.body.replaceChildren()": "Element.replaceChildren",
    "Object.assign(document.createElement('a'), { b: 1 }).replaceChildren()": "Element.replaceChildren",
    "'a'.replaceAll('a', 'b')": "String.replaceAll",
    "structuredClone({ at: 1 }.at)": "structuredClone",
  };
  writeFileSync(`${directory.path}/a.ts`, Object.keys(lines).join(";\n"));
  assert.deepEqual(names(inSources([`${directory.path}/a.ts`])), Object.values(lines));
});
