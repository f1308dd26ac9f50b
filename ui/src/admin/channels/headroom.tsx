// Whether the service can carry a channel's audience. The node judges, as it does for weir doctor.
import { useState } from "preact/hooks";
import { api, Badge, body, Card, Field, Form, format, Note, type Schema, type Submit } from "../ui";
import type { Channel } from "./parts";

type Finding = Schema<"HeadroomFinding">;

const statuses = {
  ok: ["good", "ok"],
  note: ["warn", "note"],
  problem: ["bad", "problem"],
  unknown: ["dim", "cannot tell"],
} as const;

const titles: Record<string, string> = { "bit-rate": "Bit rate", cdn: "CDN" };

/** HeadroomCard asks only when the operator does, since the node polls all machines for each answer. */
export function HeadroomCard({ of: c }: { of: Channel }) {
  const [answer, setAnswer] = useState<Schema<"Headroom">>();
  const submit: Submit = async (value) => {
    const query = {
      channel: c.channel,
      viewers: value("viewers"),
      bitrate: value("bitrate"),
      mpegts: value("mpegts"),
      ramp: value("ramp"),
    };
    setAnswer(undefined);
    setAnswer(await body(api.GET("/api/v1/headroom", { params: { query } })));
  };
  return (
    <Card title="Capacity">
      <Form submit={submit} isEdited={() => false} verb="Check capacity">
        <div class="fields">
          <Field name="viewers" label="Expected viewers" placeholder="500,000" hint="At the same time." required />
          <Field name="ramp" label="Arrival within" placeholder="30s" hint="More fit if they take some minutes." />
          <Field name="bitrate" label="Mean bit rate" placeholder="5Mbit/s" hint="Empty: that of the best rendition." />
          <Field name="mpegts" label="Share of MPEG-TS" placeholder="33%" hint="No CDN takes these viewers." />
        </div>
      </Form>
      {answer && (
        <>
          <Note tone={answer.carries ? "good" : "bad"}>
            <strong role={answer.carries ? "status" : undefined}>{answer.answer}</strong>
          </Note>
          <ul class="lines" aria-label="Findings">
            {answer.findings.map((f) => (
              <FindingLine key={`${f.check} ${f.found} ${f.why}`} of={f} />
            ))}
          </ul>
        </>
      )}
    </Card>
  );
}

function FindingLine({ of: f }: { of: Finding }) {
  const [tone, word] = statuses[f.status];
  return (
    <li class="finding">
      <div class="row">
        <strong>{titles[f.check] ?? format.capital(f.check)}</strong>
        <Badge tone={tone}>{word}</Badge>
      </div>
      <div>{f.found}</div>
      {f.why && <small>{f.why}</small>}
      {f.advice && <small>{f.advice}</small>}
      {f.fix && <small>Where: {f.fix.join("; ")}</small>}
    </li>
  );
}
