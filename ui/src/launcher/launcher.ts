// The one page in the packages that weir tv-app writes. It opens the operator's service once that responds. Samsung
// gives its API only to this page, so it first registers the keys and turns the screen saver off, and exits when the app
// comes back to it.

import "./launcher.css";
import { exitByAPI } from "../player/remote/exit.ts";
import { registerKeys, setScreenSaver } from "../player/remote/tizen.ts";
import { directions, localeFor } from "../player/texts/languages.ts";

/** What the command has written into the page. */
interface Service {
  /** The URL of the app's Home. */
  home: string;
  platform: "webos" | "tizen";
  /** By language and key. */
  texts: Record<string, Record<string, string>>;
}

/** The seconds that the service has to respond, and the least and the most between two attempts. */
const deadline = 8;
const pauses = { least: 2, most: 15 };
/** The oldest Chromium that runs the app, as tools/browsers.js has it. This page also runs in older ones. */
const oldestChromium = 79;

const element = (id: string) => document.getElementById(id) as HTMLElement;
const service: Service = JSON.parse(element("service").textContent ?? "");
const language = localeFor(navigator.languages ?? [navigator.language]).replace(/-.*/, "");
const t = (key: string) => service.texts[language]?.[key] ?? "";

let timer = 0;
let failures = 0;
let probe: HTMLImageElement | undefined;

function exit() {
  if (!exitByAPI()) window.close();
}

function show(problem: string, hint: string) {
  element("problem").textContent = t(problem);
  element("hint").textContent = t(hint);
  if (!element("trouble").hidden) return;
  element("trouble").hidden = false;
  element(element("retry").hidden ? "exit" : "retry").focus();
}

/** Loads the app's icon, which needs no CORS, and which neither a proxy's page of errors nor a captive portal is. */
function attempt() {
  clearTimeout(timer);
  if (document.hidden) return;
  const image = new Image();
  probe = image;
  const end = (reached: boolean) => {
    if (probe !== image) return;
    probe = undefined;
    clearTimeout(timer);
    if (reached) return openService();
    image.removeAttribute("src");
    show("launcher.unreachable", navigator.onLine ? "launcher.waiting" : "launcher.offline");
    failures++;
    // The jitter keeps televisions from returning at the same moment.
    timer = setTimeout(attempt, 1000 * Math.min(pauses.least * failures, pauses.most) * (0.75 + Math.random() / 2));
  };
  image.onload = () => end(true);
  image.onerror = () => end(false);
  timer = setTimeout(() => end(false), 1000 * deadline);
  image.src = `${service.home}icon-48.png`;
}

function openService() {
  if (service.platform === "webos") return location.replace(service.home);
  setScreenSaver(false); // remote/saver.ts takes over.
  history.replaceState({ opened: true }, "");
  location.assign(service.home);
}

function press({ keyCode }: KeyboardEvent) {
  if (keyCode === 461 || keyCode === 10009) exit();
  if (keyCode >= 37 && keyCode <= 40) element(document.activeElement === element("exit") ? "retry" : "exit").focus();
}

function start() {
  if (history.state?.opened) return exit();
  registerKeys();
  if (Number(/Chrome\/(\d+)/.exec(navigator.userAgent)?.[1]) < oldestChromium) {
    element("retry").hidden = true;
    return show("launcher.old", "launcher.otherDevice");
  }
  document.addEventListener("visibilitychange", () => history.state?.opened || attempt());
  addEventListener("online", attempt);
  attempt();
}

document.documentElement.lang = language;
document.documentElement.dir = directions[language] ?? "ltr";
Object.assign(element("retry"), { textContent: t("player.retry"), onclick: attempt });
Object.assign(element("exit"), { textContent: t("exit.yes"), onclick: exit });
addEventListener("keydown", press);
// Before the page has loaded, the service would replace it in the history.
addEventListener("pageshow", () => setTimeout(start));
