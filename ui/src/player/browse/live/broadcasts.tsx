import type { Schema } from "../../service/api.ts";
import { clock, day } from "../../texts/format.ts";
import { Card, Shelf } from "../ui/cards.tsx";
import { programmeURL } from "../urls.ts";

/** A shelf of programmes, or nothing without any. */
export function Broadcasts({ heading, broadcasts }: { heading: string; broadcasts: Schema<"Broadcast">[] }) {
  if (broadcasts.length === 0) return null;
  return (
    <Shelf heading={heading} wide>
      {broadcasts.map(({ channel, programme }) => (
        <li key={`${channel.name} ${programme.start}`}>
          <Card
            entry={{ ...channel, now: undefined, event: undefined }}
            list={`at-${programme.start}`}
            wide
            href={programmeURL(channel, programme)}
            programme={programme}
            facts={[day(1000 * programme.start), clock(1000 * programme.start), channel.title]}
          />
        </li>
      ))}
    </Shelf>
  );
}
