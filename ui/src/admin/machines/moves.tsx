// The dialogs that move channels between the nodes of a fleet.
import { useState } from "preact/hooks";
import {
  Action,
  api,
  body,
  ChangeButton,
  Dialog,
  Failure,
  Field,
  Form,
  format,
  type Schema,
  type Submit,
  Table,
  usePoll,
} from "../ui";
import { useForce } from "./force";
import { useFleet } from "./status";

type Move = Schema<"Move">;

/** report says what has moved. It throws if a channel has stayed, so that the dialog shows why. */
function report(moves: Move[]) {
  const stayed = moves.filter((m) => m.problem);
  const moved = `Moved ${format.plural(moves.length - stayed.length, "channel")}.`;
  if (!stayed.length) return moved;
  throw new Error(
    [moved, ...stayed.slice(0, 5).map((m) => `${m.channel} stays on ${m.from}: ${m.problem}.`)].join(" "),
  );
}

/** MoveChannel asks for the channel too, unless it is given. */
export function MoveChannel({ channel }: { channel?: string }) {
  const force = useForce("cannot_move", "Move it anyway");
  const submit: Submit = async (value) => {
    const path = { channel: channel ?? value("channel") };
    const to = value("to");
    const { moves } = await body(
      api.POST("/api/v1/fleet/channels/{channel}/move", { params: { path }, body: { to, force: !!value("force") } }),
    ).catch(force.offer);
    return moves.length ? report(moves) : `${path.channel} is on ${to} already.`;
  };
  return (
    <Action
      label={channel ? "Move…" : "Move a channel…"}
      title={`Move ${channel ?? "a channel"}`}
      verb="Move channel"
      submit={submit}
    >
      <MoveFields channel={channel} />
      {force.field}
    </Action>
  );
}

function MoveFields({ channel }: { channel?: string }) {
  const [q, setQ] = useState(channel ?? "");
  const params = { query: { q, order: "name", limit: 20 } };
  const found = usePoll((signal) => api.GET("/api/v1/channels", { params, signal }), [q], 0);
  const fleet = useFleet(true);
  const from = found.data?.channels.find((c) => c.channel === q)?.placement?.origin;
  const targets = (fleet.data?.nodes ?? [])
    .filter((n) => n.state === "alive")
    .map((n): [string, string] => [
      n.name,
      `${n.name} (${n.origin ? "" : "encodes "}${format.plural(n.channels, "channel")})`,
    ]);
  return (
    <>
      <Failure error={fleet.error ?? found.error} />
      {!channel && (
        <Field
          label="Channel"
          name="channel"
          required
          onInput={setQ}
          suggestions={found.data?.channels.map((c) => c.channel)}
        />
      )}
      <Field
        label="To"
        name="to"
        required
        options={[["", "Choose a node"], ...targets]}
        hint={from && `It is on ${from} now.`}
      />
    </>
  );
}

const rebalance = (dry_run: boolean) => body(api.POST("/api/v1/fleet/rebalance", { body: { dry_run } }));

/** Rebalance shows the moves before it makes them. */
export function Rebalance() {
  const [planned, setPlanned] = useState<Move[]>([]);
  const close = () => setPlanned([]);
  async function plan() {
    const { moves } = await rebalance(true);
    setPlanned(moves);
    return moves.length ? undefined : "The load is even: no channel has to move.";
  }
  const submit = () => rebalance(false).then(({ moves }) => report(moves));
  return (
    <>
      <ChangeButton onClick={plan}>Rebalance…</ChangeButton>
      {planned.length > 0 && (
        <Dialog title="Even out the load?" onClose={close}>
          <Form
            verb={`Move ${format.plural(planned.length, "channel")}`}
            submit={submit}
            onDone={close}
            onCancel={close}
          >
            <p>Each new node opens its channel's input first, which takes some seconds.</p>
            <Table
              label="moves"
              rows={planned}
              id={(m) => `${m.channel} ${m.from}`}
              columns={[
                { title: "Channel", kind: "title", cell: (m) => m.channel },
                { title: "From", cell: (m) => m.from },
                { title: "To", cell: (m) => m.to },
              ]}
            />
          </Form>
        </Dialog>
      )}
    </>
  );
}
