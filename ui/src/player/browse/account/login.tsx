// A subscriber's login, by name and password or by a code. The browser keeps their link, and never the password.

import { useState } from "preact/hooks";
import { moveCopy } from "../../memory/copy.ts";
import { forgetDevice } from "../../memory/memory.ts";
import { isTelevision } from "../../remote/keys.ts";
import type { Account } from "../../service/credential.ts";
import { account, pageURL, setAccount } from "../../service/link.ts";
import { Failure } from "../../service/problem.ts";
import { t } from "../../texts/texts.ts";
import { Form } from "../ui/form.tsx";
import { Heading } from "../ui/states.tsx";
import { currentView } from "../urls.ts";
import { ShowCode } from "./code.tsx";
import { logInWith } from "./send.ts";
import { Contact, Offer, signUpURL } from "./shop.tsx";

/** Continues with what the viewer came for. A token in the URL would hide the login. */
function logIn({ name, link }: Account) {
  const next = new URL(currentView() === "login" ? pageURL() : location.href, location.href);
  next.searchParams.delete("token");
  if (account && account.name !== name) forgetDevice();
  try {
    if (account?.name === name) moveCopy(link);
    setAccount({ name, link }, next.href);
  } catch {
    throw new Failure("no_storage");
  }
}

async function sendPassword(field: (name: string) => string) {
  logIn(await logInWith(field("username").trim(), field("password")));
}

export function Login() {
  const [byCode, setByCode] = useState(isTelevision);
  return (
    <div class={`sheet stack ${byCode ? "with-code" : ""}`}>
      <Heading text={t("login.heading")} />
      {byCode ? (
        <ShowCode onConfirmed={logIn} />
      ) : (
        <Form verb={t("login.submit")} submit={sendPassword}>
          <label>
            {t("login.name")}
            <input
              name="username"
              defaultValue={account?.name}
              autocomplete="username"
              autocapitalize="none"
              spellcheck={false}
              required
            />
          </label>
          <label>
            {t("login.password")}
            <input name="password" type="password" autocomplete="current-password" required />
          </label>
        </Form>
      )}
      {currentView() !== "link" && (
        <button type="button" onClick={() => setByCode(!byCode)}>
          {t(byCode ? "login.byPassword" : "login.byCode")}
        </button>
      )}
      <Offer url={signUpURL()} verb="shop.signUp" />
      <Contact />
    </div>
  );
}
