// Forms that a remote control can fill: no select and no checkbox, which OK would not open or toggle.

import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { explain } from "../../service/explain.ts";
import { isRefusal, type Problem, problemOf } from "../../service/problem.ts";
import { type TextKey, t } from "../../texts/texts.ts";

const refusals: Record<Problem, TextKey> = {
  wrong_pin: "refused.pin",
  pins_differ: "refused.pinsDiffer",
  rate_pin: "refused.rate",
  rate_profiles: "refused.rate",
  rate_login: "refused.rate",
  no_such_code: "refused.code",
  child_profile: "refused.child",
  too_many_profiles: "refused.profiles",
  no_such_profile: "state.gone",
  bad_request: "refused.input",
  no_storage: "refused.storage",
  wrong_password: "refused.password",
  bad_password: "refused.newPassword",
  same_password: "refused.samePassword",
  passwords_differ: "refused.differ",
  self_service_off: "refused.selfService",
  change_unconfirmed: "refused.unconfirmed",
};

export function Refusal({ problem }: { problem?: Problem }) {
  if (!problem) return null;
  const otherwise = /^(busy|overload)/.test(problem) ? "problem.busy" : "refused.unreachable";
  return (
    <p class="bad" role="alert">
      {isRefusal(problem) ? explain(problem).join(". ") : t(refusals[problem] ?? otherwise)}
    </p>
  );
}

interface FormProps {
  /** The text of the button. */
  verb: string;
  submit: (field: (name: string) => string) => Promise<void> | void;
  children?: ComponentChildren;
}

export function Form({ verb, submit, children }: FormProps) {
  const [problem, setProblem] = useState<Problem>();
  const [busy, setBusy] = useState(false);
  const send = async (data: FormData) => {
    setBusy(true);
    setProblem(undefined);
    try {
      await submit((name) => String(data.get(name) ?? ""));
    } catch (error) {
      setProblem(problemOf(error));
    }
    setBusy(false);
  };
  return (
    <form
      class="stack"
      onSubmit={(event) => {
        event.preventDefault();
        if (!busy) send(new FormData(event.currentTarget));
      }}
    >
      {children}
      <Refusal problem={problem} />
      <button type="submit" class="primary" aria-disabled={busy}>
        {verb}
      </button>
    </form>
  );
}

/** A button for what cannot be undone. It asks first, and the focus begins at Cancel. */
export function Confirmed({ verb, question, submit }: FormProps & { question: string }) {
  const [asking, setAsking] = useState(false);
  return (
    <div class="stack">
      {asking && (
        <Form verb={t("form.delete")} submit={submit}>
          <p role="alert">{question}</p>
        </Form>
      )}
      <button type="button" onClick={() => setAsking(!asking)}>
        {asking ? t("form.cancel") : verb}
      </button>
    </div>
  );
}

export function Switch({ label, on, set }: { label: string; on: boolean; set: (on: boolean) => void }) {
  return (
    <button type="button" class="switch" role="switch" aria-checked={on} onClick={() => set(!on)}>
      {label}
    </button>
  );
}
