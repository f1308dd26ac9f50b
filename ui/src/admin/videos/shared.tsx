// What the views of videos, the EPG and schedules share.
import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { ApiError, Card, Empty, has, Note, node, View } from "../ui";

/** WithOrigin shows its children where the page reaches an origin, and else says what to set. */
export function WithOrigin({ title, children }: { title: string; children: ComponentChildren }) {
  if (has("origin")) return <>{children}</>;
  const advice = has("edge") ? (
    <>
      To manage them here, name the origins' admin listeners in <code>admin.origins</code>.
    </>
  ) : (
    "Open the page of an origin."
  );
  return (
    <View title={title}>
      <Card>
        <Empty title="Videos, the EPG and schedules are on the origins">{node.value.origin_error || advice}</Empty>
      </Card>
    </View>
  );
}

/**
 * useDraft keeps the version that an operator edits, while `latest` follows the node. `save` sends a change with that
 * version, and tells whether it was saved. If another operator was first, `conflict` offers to load their change or to
 * overwrite it; it goes above the form's button. A form with the key `loads` starts anew at each load.
 */
export function useDraft<T extends { version?: string }>(latest: T) {
  const [draft, setDraft] = useState({ base: latest, version: latest.version, loads: 0, outdated: false });
  async function save(send: (version?: string) => Promise<T>) {
    try {
      const base = await send(draft.version);
      setDraft({ ...draft, base, version: base.version, outdated: false });
      return true;
    } catch (e) {
      if (!(e instanceof ApiError) || e.reason !== "changed" || e.fields.length) throw e;
      setDraft({ ...draft, outdated: true });
      return false;
    }
  }
  const current = { ...draft, version: latest.version, outdated: false };
  const conflict = draft.outdated && (
    <Note tone="bad">
      <div class="stack">
        Another operator has changed this since you opened it, so nothing was saved.
        <div class="row">
          <button type="button" onClick={() => setDraft({ ...current, base: latest, loads: draft.loads + 1 })}>
            Load their version
          </button>
          <button type="button" onClick={() => setDraft(current)}>
            Keep mine
          </button>
        </div>
      </div>
    </Note>
  );
  return { base: draft.base, loads: draft.loads, save, conflict };
}
