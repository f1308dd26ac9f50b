// The whole lists of a profile's favourites and history.

import { Icon } from "../../../design/icons.tsx";
import { clearHistory, favourites, forget, keepsHistory, viewingOf, viewings } from "../../memory/memory.ts";
import { type Entry, idOf } from "../../service/api.ts";
import { day } from "../../texts/format.ts";
import { t } from "../../texts/texts.ts";
import { Card, factsOf } from "../ui/cards.tsx";
import { Confirmed } from "../ui/form.tsx";
import { Empty, Heading, Pending } from "../ui/states.tsx";
import { Strip, strips } from "../ui/strip.tsx";
import { Windowed, wideCards } from "../ui/windowed.tsx";
import { useEntries } from "./lookup.ts";

const favourite = (entry: Entry) => <Card entry={entry} list="favourites" wide />;

export function Favourites() {
  const { data, problem } = useEntries(favourites());
  if (!data) return <Pending problem={problem} />;
  return (
    <>
      <div class="view-head">
        <Heading text={t("view.favourites")} />
      </div>
      {data.length === 0 && <Empty icon="heart" text={t("favourites.empty")} />}
      <Windowed total={data.length} itemAt={(i) => data[i]} layout={wideCards} render={favourite} />
    </>
  );
}

function watched(listed: Entry) {
  const entry = { ...listed, now: undefined }; // What is on now is not what the viewer saw.
  const at = viewingOf(entry)?.at;
  return (
    <Strip entry={entry} title={entry.title} facts={[!("replay" in entry) && at && day(at), ...factsOf(entry)]}>
      <button
        type="button"
        id={`forget/${idOf(entry)}`}
        aria-label={t("history.remove", { title: entry.title })}
        onClick={() => forget(entry)}
      >
        <Icon name="remove" />
      </button>
    </Strip>
  );
}

export function History() {
  const all = viewings();
  const { data, problem } = useEntries(all);
  return (
    <div class="history">
      <section class="view-head" data-lrud-consider-container-distance>
        <Heading text={t("view.history")} />
        {all.length > 0 && (
          <Confirmed verb={t("history.clear")} question={t("history.question")} submit={clearHistory} />
        )}
      </section>
      {data?.length === 0 && <Empty icon="again" text={t(keepsHistory.value ? "history.empty" : "history.off")} />}
      {data ? (
        <Windowed total={data.length} itemAt={(i) => data[i]} layout={strips} render={watched} />
      ) : (
        <Pending problem={problem} />
      )}
    </div>
  );
}
