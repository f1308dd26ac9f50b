import { param } from "../../page/router.ts";
import { type Entry, endpoint } from "../../service/api.ts";
import { t } from "../../texts/texts.ts";
import { Card } from "../ui/cards.tsx";
import { ByGenre } from "../ui/chips.tsx";
import { Empty, Heading } from "../ui/states.tsx";
import { Paged, wideCards } from "../ui/windowed.tsx";

const card = (entry: Entry) => <Card entry={entry} list="channels" wide />;

/** Shows the channels of a group, with what is on. */
export function Channels() {
  const group = param("genre");
  return (
    <>
      <div class="view-head">
        <Heading text={t("view.live")} />
      </div>
      <ByGenre list="channels">
        <Paged
          key={group}
          pathOf={(page) => endpoint("channels", { group, ...page })}
          itemsOf={(page) => page.titles}
          layout={wideCards}
          render={card}
          empty={<Empty icon="channel" text={t("list.empty")} />}
        />
      </ByGenre>
    </>
  );
}
