// The PIN that it takes to leave a child's profile.

import { useRef } from "preact/hooks";
import { back } from "../../page/router.ts";
import { pageURL, setAccount } from "../../service/link.ts";
import { Failure } from "../../service/problem.ts";
import { t } from "../../texts/texts.ts";
import { Form } from "../ui/form.tsx";
import { Heading } from "../ui/states.tsx";
import { viewURL } from "../urls.ts";
import { setHousehold } from "./profiles.ts";
import { post } from "./send.ts";

/** An Arabic keyboard has digits of its own, and a remote control has the Latin ones. */
const latinDigits = (pin: string) => pin.replace(/[٠-٩۰-۹]/g, (digit) => `${digit.charCodeAt(0) % 16}`);

/** The field is no password to the browser, which would offer to fill it in for the child. A style hides its digits. */
function PINField({ label, hint, name = "pin" }: { label: string; hint?: string; name?: string }) {
  return (
    <label>
      {label}
      <input
        class="pin"
        name={name}
        inputMode="numeric"
        pattern="[0-9٠-٩۰-۹]{4,8}"
        maxLength={8}
        autocomplete="off"
        required
      />
      {hint && <small>{hint}</small>}
    </label>
  );
}

/** The digits are hidden, so only the repetition finds a slip. */
export const NewPIN = () => (
  <>
    <PINField label={t("pin.new")} hint={t("pin.why")} />
    <PINField label={t("pin.again")} name="again" />
  </>
);

/** Saves what the fields of NewPIN have. */
export async function savePIN(field: (name: string) => string) {
  const pin = latinDigits(field("pin"));
  if (pin !== latinDigits(field("again"))) throw new Failure("pins_differ");
  setHousehold(await post("pin", { pin }));
}

export function ChangePIN() {
  return (
    <div class="sheet stack">
      <Heading text={t("pin.change")} />
      <Form verb={t("form.save")} submit={(field) => savePIN(field).then(back)}>
        <NewPIN />
      </Form>
    </div>
  );
}

export function LeaveChildsProfile() {
  const sheet = useRef<HTMLDivElement>(null);
  const leave = async (pin: string) => {
    try {
      setAccount(await post("leave", { pin: latinDigits(pin) }), pageURL());
    } catch (error) {
      // The digits are hidden, and a remote control would add the next attempt to them.
      sheet.current?.querySelector("form")?.reset();
      sheet.current?.querySelector("input")?.focus();
      throw error;
    }
  };
  return (
    <div class="sheet stack" ref={sheet}>
      <Heading text={t("pin.enter")} />
      <Form verb={t("form.continue")} submit={(field) => leave(field("pin"))}>
        <PINField label={t("pin.pin")} hint={t("pin.why")} />
      </Form>
      <a class="button" href={viewURL("login")}>
        {t("pin.forgotten")}
      </a>
    </div>
  );
}
