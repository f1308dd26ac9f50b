// The test of the settings alerts.to and alerts.heartbeat.
import { useState } from "preact/hooks";
import { api, asError, Badge, body, ChangeButton, Dialog, Loaded, Note, type Poll, type Schema } from "../ui";
import { itemsOf, type Setting } from "./value";

export function TestAlerts({ of }: { of: Setting[] }) {
  const [result, setResult] = useState<Poll<Schema<"AlertTest">>>();
  if (!of.length) return null;
  async function test() {
    setResult({});
    const done = await body(api.POST("/api/v1/alert-tests")).then(
      (data) => ({ data }),
      (e) => ({ error: asError(e) }),
    );
    setResult((open) => open && done);
  }
  return (
    <div class="row">
      <ChangeButton onClick={test} disabled={of.every((s) => !itemsOf(s.value).length)}>
        Send a test
      </ChangeButton>
      {result && (
        <Dialog title="Test of alerts" wide onClose={() => setResult(undefined)}>
          {result.data || result.error ? (
            <Loaded of={result}>{(done) => <Results of={done} />}</Loaded>
          ) : (
            <p role="status">The test is being sent, which takes up to 10 s.</p>
          )}
        </Dialog>
      )}
    </div>
  );
}

function Results({ of: { passed, targets } }: { of: Schema<"AlertTest"> }) {
  return (
    <>
      <Note tone={passed ? "good" : "bad"}>
        {passed ? "The test was sent. Check that it has arrived." : "Not all targets have taken the test."}
      </Note>
      <ul class="lines">
        {[...targets.entries()].map(([index, { target, format, error }]) => (
          <li key={index}>
            <div class="row">
              <Badge tone={error ? "bad" : "good"}>{error ? "failed" : "sent"}</Badge>
              {target}
              <small>{format}</small>
            </div>
            {error && <small class="bad">{error}</small>}
          </li>
        ))}
      </ul>
    </>
  );
}
