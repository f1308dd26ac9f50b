import { Renewals, Suspension } from "../subscribers/subscriber";
import { api, Dialog, has, href, Loaded, Note, usePoll } from "../ui";
import { AccountSessions } from "../viewers/sessions";

/** Act shows an account's running sessions, with all that an operator can do about it. */
export function Act({ name, onClose }: { name: string; onClose: () => void }) {
  const params = { path: { name } };
  const poll = usePoll((signal) => api.GET("/api/v1/subscribers/{name}", { params, signal }), [name], 10_000);
  return (
    <Dialog title={`Act on ${name}`} wide onClose={onClose}>
      <p>
        A score is no proof. Read <a href={href(["subscribers", name])}>their playbacks</a> first.
      </p>
      {has("edge") ? (
        <AccountSessions subject={name} />
      ) : (
        <Note>To end sessions or block an address, open the page of an edge.</Note>
      )}
      <Loaded of={poll}>
        {(s) => (
          <div class="row">
            <Renewals name={name} />
            <Suspension of={s} />
          </div>
        )}
      </Loaded>
    </Dialog>
  );
}
