// What the views of videos, the EPG and schedules share.
import type { ComponentChildren } from "preact";
import { Card, Empty, has, node, View } from "../ui";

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
