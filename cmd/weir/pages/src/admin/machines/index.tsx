import { Card, Facts, Failure, format, has, Note, node, View } from "../ui";
import { Edges, Owners } from "./edges";
import { Disk, Fleet, Origins, Peer, State, Store, useFleet } from "./origins";
import { useOrigins, warningsOf } from "./status";
import { Resources } from "./use";

export { PurgeButton } from "./purge";

export function Machines() {
  const { name, version, parts, status, origin } = node.value;
  const origins = useOrigins();
  const fleet = useFleet(parts.some((part) => part !== "edge"));
  const own = warningsOf(status);
  const passedTo = origins.data?.origins.find((o) => o.origin === origin);
  const roles = origins.data || origin ? ["edge"] : parts;
  return (
    <View title="Machines">
      {own.map((text) => (
        <Note key={text} tone="warn">
          {text}
        </Note>
      ))}
      <Card title="This node">
        <Facts
          across
          of={{
            Name: name,
            State: <State of={status} />,
            Role: roles.join(" and "),
            Version: version,
            Origins:
              roles.length === 1 && status.origins && `${status.origins.up} of ${format.count(status.origins.all)} up`,
            Disk: status.store && <Disk of={status.store} />,
            Peer: status.peer && <Peer of={status.peer} />,
          }}
        />
      </Card>
      <Resources />
      {has("edge") && <Edges />}
      <Failure error={origins.error ?? fleet.error} />
      {origins.data && <Origins of={origins.data.origins} />}
      {fleet.data && <Fleet of={fleet.data} />}
      {has("origin") && <Store warnings={origin ? warningsOf(passedTo?.status) : own} />}
      {has("edge") && (status.members ?? 0) > 0 && <Owners />}
    </View>
  );
}
