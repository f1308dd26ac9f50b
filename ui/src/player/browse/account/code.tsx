// The two screens of a login by code: the television shows the code, and a phone that is logged in confirms it.

import { useEffect, useState } from "preact/hooks";
import type { Account } from "../../service/credential.ts";
import { type Problem, problemOf } from "../../service/problem.ts";
import { t } from "../../texts/texts.ts";
import { Form, Refusal } from "../ui/form.tsx";
import { QRCode } from "../ui/qr.tsx";
import { Heading } from "../ui/states.tsx";
import { linkPath, viewURL } from "../urls.ts";
import { post } from "./send.ts";

/** The seconds until a request that has failed is sent again. */
const retryPause = 10;

/** Gets a code, and another whenever one expires, and polls until one is confirmed. */
function useCode(onConfirmed: (account: Account) => void) {
  const [code, setCode] = useState<string>();
  const [problem, setProblem] = useState<Problem>();
  useEffect(() => {
    let stopped = false;
    let issued: { code: string; secret: string; interval: number } | undefined;
    const poll = async () => {
      if (stopped) return;
      if (document.hidden) return void setTimeout(poll, 1000);
      let pause = retryPause;
      try {
        issued ??= await post("login/code", undefined, { anonymous: true });
        setCode(issued.code);
        const { link, name = "" } = await post("login/poll", { secret: issued.secret }, { anonymous: true });
        if (link) return onConfirmed({ link, name });
        setProblem(undefined);
        pause = issued.interval;
      } catch (error) {
        if (issued && problemOf(error) === "code_expired") {
          pause = issued.interval;
          issued = undefined;
        } else {
          setProblem(problemOf(error));
        }
      }
      setTimeout(poll, 1000 * pause);
    };
    poll();
    return () => {
      stopped = true;
    };
  }, [onConfirmed]);
  return { code, problem };
}

export function ShowCode({ onConfirmed }: { onConfirmed: (account: Account) => void }) {
  const { code, problem } = useCode(onConfirmed);
  return (
    <div class="pairing">
      <div class="stack">
        <p>
          <span class="dim">{t("code.open")}</span>
          <b dir="ltr">{location.host + linkPath}</b>
        </p>
        <p>
          <span class="dim">{t("code.enter")}</span>
          <output dir="ltr">{code ?? "····-····"}</output>
        </p>
        <Refusal problem={problem} />
      </div>
      {code && <QRCode text={`${location.origin}${linkPath}#code=${code}`} />}
    </div>
  );
}

/** A scanned code is only filled in: anyone can send a subscriber such a link (RFC 8628, section 5.4). */
export function ConfirmCode() {
  const [done, setDone] = useState(false);
  const confirm = (code: string) => post("login/confirm", { code }).then(() => setDone(true));
  return (
    <div class="sheet stack">
      <Heading text={t("code.heading")} />
      <p role="status">{t(done ? "code.done" : "code.warning")}</p>
      {done ? (
        <a class="button primary" href={viewURL("home")}>
          {t("view.home")}
        </a>
      ) : (
        <Form verb={t("code.confirm")} submit={(field) => confirm(field("code"))}>
          <label>
            {t("code.code")}
            <input
              class="code"
              name="code"
              dir="ltr"
              defaultValue={/^#code=([\w-]+)$/.exec(location.hash)?.[1]}
              maxLength={20}
              autocomplete="off"
              autocapitalize="characters"
              spellcheck={false}
              required
            />
          </label>
        </Form>
      )}
    </div>
  );
}
