// All that an operator can do about an account, for the views that name one.
import { useState } from "preact/hooks";
import { ApiError, api, Dialog, Failure, has, Note, usePoll } from "../ui";
import { AccountSessions } from "../viewers/sessions";
import { Renewals, Suspension } from "./subscriber";

/** Account has the sessions of a subscriber or of a token's subject, and all that stops them. */
export function Account({ subject }: { subject: string }) {
  const { data: s, error } = usePoll(
    (signal) => api.GET("/api/v1/subscribers/{name}", { params: { path: { name: subject } }, signal }),
    [subject],
    10_000,
  );
  const isNoSubscriber = error instanceof ApiError && (error.status === 404 || error.reason === "no_subscribers");
  const actions = (
    <>
      {s && <Renewals name={s.name} />}
      {s && <Suspension of={s} />}
      {!isNoSubscriber && <Failure error={error} />}
    </>
  );
  if (has("edge")) return <AccountSessions subject={subject}>{actions}</AccountSessions>;
  return (
    <>
      <Note>To end sessions or block an address, open the page of an edge.</Note>
      <div class="row">{actions}</div>
    </>
  );
}

/** AccountButton opens that in a dialog. */
export function AccountButton({ subject, label = "Sessions…" }: { subject: string; label?: string }) {
  const [open, setOpen] = useState(false);
  return (
    <>
      <button type="button" onClick={() => setOpen(true)}>
        {label}
      </button>
      {open && (
        <Dialog title={`The sessions of ${subject}`} wide onClose={() => setOpen(false)}>
          <Account subject={subject} />
        </Dialog>
      )}
    </>
  );
}
