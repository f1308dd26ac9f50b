import assert from "node:assert/strict";
import { test } from "node:test";
import { isWebKit, keepsSpeed, startsSteady } from "./platform.ts";

const webKit = "AppleWebKit/605.1.15 (KHTML, like Gecko)";
const blink = "AppleWebKit/537.36 (KHTML, like Gecko)";
const televisions = [
  `Mozilla/5.0 (SMART-TV; LINUX; Tizen 6.5) ${blink} 85.0.4183.93/6.5 TV Safari/537.36`,
  `Mozilla/5.0 (Web0S; Linux/SmartTV) ${blink} Chrome/87.0.4280.88 Safari/537.36 WebAppManager`,
];
const safaris = [
  `Mozilla/5.0 (Macintosh; Intel Mac OS X 10_15_7) ${webKit} Version/18.3 Safari/605.1.15`,
  `Mozilla/5.0 (iPad; CPU OS 18_3 like Mac OS X) ${webKit} CriOS/133.0 Mobile/15E148 Safari/604.1`,
];
const others = [
  `Mozilla/5.0 (Macintosh; Intel Mac OS X 10_15_7) ${blink} Chrome/140.0.0.0 Safari/537.36`,
  "Mozilla/5.0 (X11; Linux x86_64; rv:140.0) Gecko/20100101 Firefox/140.0",
];

function each(agents, check) {
  for (const userAgent of agents) {
    Object.defineProperty(globalThis, "navigator", { value: { userAgent }, configurable: true });
    assert.ok(check(), userAgent);
  }
}

test("Samsung's televisions are not WebKit, though they do not name Chromium", () => {
  each(safaris, isWebKit);
  each([...televisions, ...others], () => !isWebKit());
});

test("only televisions and Safari keep the speed 1", () => {
  each([...televisions, ...safaris], keepsSpeed);
  each(others, () => !keepsSpeed());
});

test("a television starts steady on any line, unless somebody has chosen the lowest latency", () => {
  each(televisions, () => startsSteady("auto", false, 1e8) && !startsSteady("lowest", false, undefined));
});

test("Safari and native players start steady on a line that is not measured", () => {
  each(safaris, () => startsSteady("auto", false, undefined) && !startsSteady("auto", false, 1e8));
  each(others, () => startsSteady("auto", true, undefined) && !startsSteady("auto", false, undefined));
});
