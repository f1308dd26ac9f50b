// On a television, Back at Home leaves the app. Samsung requires a question first, which webOS asks itself.

import { useLayoutEffect } from "preact/hooks";
import { back, leaveHistory, navigate } from "../../page/router.ts";
import { exitByAPI } from "../../remote/exit.ts";
import { isTelevision, keyOf } from "../../remote/keys.ts";
import { t } from "../../texts/texts.ts";
import { viewURL } from "../urls.ts";

/** Without an API, the page before the app is the launcher of its package, which exits, or the browser's last site. */
function exit() {
  if (exitByAPI()) return;
  leaveHistory();
  // There was no such page.
  const timer = setTimeout(() => window.close(), 1000);
  addEventListener("pagehide", () => clearTimeout(timer), { once: true });
}

/** Takes each Back that no view has used. */
export function useExit() {
  useLayoutEffect(() => {
    const listen = (event: KeyboardEvent) => {
      if (keyOf(event) !== "back" || event.defaultPrevented || event.repeat) return;
      const inBrowser = event.key === "BrowserBack";
      if (!inBrowser && !/Tizen|Web0S/.test(navigator.userAgent)) return; // Other makers act on the key themselves.
      event.preventDefault();
      if (!inBrowser && /Tizen/.test(navigator.userAgent)) navigate(viewURL("exit"));
      else exit();
    };
    if (isTelevision() && window === top) addEventListener("keydown", listen);
    return () => removeEventListener("keydown", listen);
  }, []);
}

export function ConfirmExit() {
  return (
    <section class="exit stack" role="alertdialog" aria-labelledby="exit-question">
      <h1 id="exit-question">{t("exit.question")}</h1>
      <button type="button" class="primary" onClick={exit}>
        {t("exit.yes")}
      </button>
      <button type="button" onClick={back}>
        {t("form.cancel")}
      </button>
    </section>
  );
}
