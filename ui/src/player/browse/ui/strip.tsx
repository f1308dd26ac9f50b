import type { ComponentChildren, ComponentProps } from "preact";
import { type Entry, idOf } from "../../service/api.ts";
import { playURL } from "../urls.ts";
import { Facts, Mark, Progress } from "./cards.tsx";
import { Synopsis } from "./hero.tsx";
import { Art } from "./images.tsx";
import type { Layout } from "./windowed.tsx";

export const strips: Layout = () => ({ columns: 1, height: 7.2 });

interface Props {
  entry: Entry;
  title: string;
  facts: ComponentProps<typeof Facts>["of"];
  children?: ComponentChildren;
}

/** A line of a list, which plays its title. */
export function Strip({ entry, title, facts, children }: Props) {
  return (
    <div class="strip">
      <a id={`strip/${idOf(entry)}`} href={playURL(entry)}>
        <Art entry={entry} wide>
          <Progress entry={entry} />
          <Mark entry={entry} />
        </Art>
        <div>
          <b class="clipped" dir="auto">
            {title}
          </b>
          <small class="clipped">
            <Facts of={facts} />
          </small>
          <Synopsis text={entry.description} short />
        </div>
      </a>
      {children}
    </div>
  );
}
