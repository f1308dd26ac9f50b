import { machineProblems } from "../overview/problems";
import { offersAdoption, offersKept } from "../remedies";
import { Card, Facts, Failure, format, has, Note, node, View } from "../ui";
import { Edges, Owners } from "./edges";
import { Invite } from "./invite";
import { Kept } from "./kept";
import { Invitations, Members, useMembership } from "./members";
import { Disk, Fleet, Origins, Peer, State, Store } from "./origins";
import { useFleet, useMachines, useOrigins } from "./status";
import { Resources } from "./use";

export { MoveChannel } from "./moves";
export { PurgeButton } from "./purge";

export function Machines() {
  const { name, version, parts, status, origin } = node.value;
  const origins = useOrigins();
  const fleet = useFleet(parts.some((part) => part !== "edge"));
  const machines = useMachines();
  const { data: membership, error } = useMembership();
  const selected = origins.data?.origins.find((o) => o.origin === origin);
  const ofOrigin = origin ? selected?.status : status;
  const roles = origins.data || origin ? ["edge"] : parts;
  return (
    <View title="Machines" actions={membership?.may_invite && <Invite to={membership} />}>
      {machineProblems(node.value, machines.data).map(({ about, text }) => (
        <Note key={about + text} tone="warn">
          <b>{about}</b>: {text}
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
      <Failure error={error} />
      {membership && <Members of={membership} />}
      {membership && <Invitations of={membership} />}
      <Resources machines={machines} />
      {has("edge") && <Edges />}
      <Failure error={origins.error ?? fleet.error} />
      {origins.data && <Origins of={origins.data.origins} />}
      {fleet.data && <Fleet of={fleet.data} />}
      {has("origin") && <Store foreign={offersAdoption(ofOrigin)} />}
      {has("origin") && offersKept(ofOrigin) && <Kept />}
      {has("edge") && (status.members ?? 0) > 0 && <Owners />}
    </View>
  );
}
