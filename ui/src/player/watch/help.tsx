// Adds the operator's shop and contact to a message. They are part of app.js, so that the first frame does not wait for them.

import { useEffect, useState } from "preact/hooks";
import { type AppScript, loadApp } from "../page/loading.ts";
import type { Problem } from "../service/problem.ts";
import { retryIn } from "../service/retry.ts";
import { service } from "../service/service.ts";
import { loadTexts } from "../texts/texts.ts";

export function LateHelp(props: { problem: Problem; retry: () => void }) {
  const [app, setApp] = useState<AppScript>();
  const { contact, sign_up_url, renew_url } = service.value ?? {};
  const wanted = !!(contact || sign_up_url || renew_url) || /^subscriber_(expired|suspended)/.test(props.problem);
  useEffect(() => {
    let timer = 0;
    const load = () =>
      Promise.all([loadApp(), loadTexts()]).then(
        ([exports]) => setApp(exports),
        () => (timer = retryIn(3, load)),
      );
    if (wanted) load();
    return () => clearTimeout(timer);
  }, [wanted]);
  if (app) return <app.Help {...props} />;
  return contact ? <p dir="auto">{contact}</p> : null;
}
