import { param } from "../../page/router.ts";
import { type Entry, endpoint } from "../../service/api.ts";
import { t } from "../../texts/texts.ts";
import { Card } from "../ui/cards.tsx";
import { ByGenre, Chip, Chips } from "../ui/chips.tsx";
import { Empty, Heading } from "../ui/states.tsx";
import { Paged, uprightCards } from "../ui/windowed.tsx";

const orders = ["new", "popular", "rating", "title"] as const;

const card = (entry: Entry) => <Card entry={entry} list="library" />;

/** Shows all movies or all series. */
export function Library({ list }: { list: "movies" | "series" }) {
  const genre = param("genre");
  const sort = orders.find((order) => order === param("sort")) ?? orders[0];
  return (
    <>
      <div class="view-head">
        <Heading text={t(`view.${list}`)} />
        <Chips label={t("list.order")}>
          {orders.map((order) => (
            <Chip key={order} text={t(`list.${order}`)} to={{ sort: order }} current={order === sort} />
          ))}
        </Chips>
      </div>
      <ByGenre list={list}>
        <Paged
          key={`${sort} ${genre}`}
          pathOf={(page) => endpoint(list, { genre, sort, ...page })}
          itemsOf={(page) => page.titles}
          layout={uprightCards}
          render={card}
          empty={<Empty icon={list} text={t("list.empty")} />}
        />
      </ByGenre>
    </>
  );
}
