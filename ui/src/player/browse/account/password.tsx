// A subscriber changes their password, or logs their other devices out. Both replace their link, and this device takes the new one.

import type { ComponentChildren } from "preact";
import { moveCopy } from "../../memory/copy.ts";
import { param } from "../../page/router.ts";
import { isTelevision } from "../../remote/keys.ts";
import type { Account } from "../../service/credential.ts";
import { account, edgeURL, keepAccount, setAccount } from "../../service/link.ts";
import { Failure, problemOf } from "../../service/problem.ts";
import { service } from "../../service/service.ts";
import { type TextKey, t } from "../../texts/texts.ts";
import { Form, Refusal } from "../ui/form.tsx";
import { Heading, Pending } from "../ui/states.tsx";
import { changedURL, viewURL } from "../urls.ts";
import { awaitLink, logInWith, post } from "./send.ts";
import { Contact } from "./shop.tsx";
import { isChild, useSubscription } from "./subscription.ts";

const minPassword = 8;

/** After these, nothing has changed. */
const isClear = (problem: string) =>
  /^(wrong_password|same_password|bad_|rate_|self_service_off|child_profile)/.test(problem);

/** Makes a change, after which a password is the subscriber's. If its response is lost, a login tells whether it was made. */
async function change(send: () => Promise<Account>, name: string, password: string) {
  const { link } = await send().catch(async (error) => {
    if (isClear(problemOf(error))) throw error;
    const login = await logInWith(name, password).catch(() => undefined);
    if (!login || login.link === account?.link) throw new Failure("change_unconfirmed");
    return login;
  });
  const next = { ...account, name, link, household: undefined }; // Its profiles have the former links.
  try {
    keepAccount(next); // The page may be closed while it waits.
    moveCopy(link);
    await awaitLink(link);
    setAccount(next, changedURL({ done: 1 }));
  } catch {
    throw new Failure("no_storage");
  }
}

function PasswordField({ label, name, hint }: { label: TextKey; name: string; hint?: string }) {
  const isNew = name !== "password";
  return (
    <label>
      {t(label)}
      <input name={name} type="password" autocomplete={isNew ? "new-password" : "current-password"} required />
      {hint && <small>{hint}</small>}
    </label>
  );
}

function PasswordForm({ name, intro, verb }: { name: string; intro: TextKey; verb: TextKey }) {
  const submit = (field: (name: string) => string) => {
    const body = { password: field("password"), new_password: field("new") };
    if (body.new_password !== field("again")) throw new Failure("passwords_differ");
    return change(() => post("account/password", body), name, body.new_password);
  };
  return (
    <>
      <p>{t(intro)}</p>
      <Form verb={t(verb)} submit={submit}>
        {/* A password manager finds its entry by this. A television's focus would begin here. */}
        {!isTelevision() && (
          <label>
            {t("login.name")}
            <input name="username" autocomplete="username" value={name} readOnly />
          </label>
        )}
        <PasswordField label="password.present" name="password" />
        <PasswordField label="password.new" name="new" hint={t("password.rule", { least: minPassword })} />
        <PasswordField label="password.again" name="again" />
      </Form>
    </>
  );
}

function NewLinkForm({ name }: { name: string }) {
  const submit = (password: string) => change(() => post("account/logout", { password }), name, password);
  return (
    <>
      <p>{t("devices.effect")}</p>
      <p>{t("devices.apps")}</p>
      <Form verb={t("devices.logOut")} submit={(field) => submit(field("password"))}>
        <PasswordField label="login.password" name="password" />
      </Form>
      <a class="button" href={viewURL("password")}>
        {t("password.change")}
      </a>
    </>
  );
}

function Done({ text }: { text: TextKey }) {
  return (
    <>
      <p role="status">{t(text)}</p>
      <p>
        <span class="dim">{t("devices.newLink")}</span>
        <span class="new-link" dir="ltr">
          {edgeURL("")}
        </span>
      </p>
      <a class="button primary" href={viewURL("home")}>
        {t("view.home")}
      </a>
    </>
  );
}

interface SelfServiceProps {
  heading: TextKey;
  done: TextKey;
  /** Returns the form for the subscriber's name. */
  form: (name: string) => ComponentChildren;
}

function SelfService({ heading, done, form }: SelfServiceProps) {
  const { data, problem } = useSubscription();
  const name = data?.name || account?.name;
  const refusal = isChild() ? "child_profile" : !service.value?.self_service && "self_service_off";
  if (!refusal && !name) return <Pending problem={problem} />;
  return (
    <div class="sheet stack">
      <Heading text={t(heading)} />
      {refusal ? <Refusal problem={refusal} /> : param("done") ? <Done text={done} /> : form(name ?? "")}
      <Contact />
    </div>
  );
}

export function ChangePassword() {
  const form = (name: string) => <PasswordForm name={name} intro="password.effect" verb="password.change" />;
  return <SelfService heading="password.change" done="password.done" form={form} />;
}

/** Only a new password stops all devices, so the view asks for one unless the subscriber chooses to keep theirs. */
export function LogOutOthers() {
  if (param("keep")) {
    return <SelfService heading="devices.logOut" done="devices.done" form={(name) => <NewLinkForm name={name} />} />;
  }
  const form = (name: string) => (
    <>
      <PasswordForm name={name} intro="devices.advice" verb="devices.logOut" />
      <a id="keep-password" class="button" href={changedURL({ keep: 1 })}>
        {t("devices.keep")}
      </a>
    </>
  );
  return <SelfService heading="devices.logOut" done="password.done" form={form} />;
}
