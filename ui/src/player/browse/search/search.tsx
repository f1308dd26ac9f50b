import { useEffect, useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";
import { Icon } from "../../../design/icons.tsx";
import { navigate, param } from "../../page/router.ts";
import { moveFocus } from "../../remote/focus.ts";
import { endpoint, type Schema, useAPI } from "../../service/api.ts";
import { t } from "../../texts/texts.ts";
import { Broadcasts } from "../live/broadcasts.tsx";
import { Row } from "../ui/cards.tsx";
import { Empty, Heading, Pending } from "../ui/states.tsx";
import { useSettled } from "../ui/windowed.tsx";
import { viewURL } from "../urls.ts";

/** The API takes 200 bytes, and a field counts units of up to three. */
const maxLength = 66;

export function Search() {
  const [typed, setTyped] = useState(param("q")?.slice(0, maxLength) ?? "");
  const q = useSettled(typed.trim(), 250);
  // The URL keeps the search for a viewer who returns from a title.
  useEffect(() => navigate(viewURL("search", { q }), { replace: true }), [q]);
  const { data, problem } = useAPI(q ? endpoint("search", { q }) : undefined);
  const results = useMemo(() => data && <Results key={q} q={q} found={data} />, [q, data]);
  const field = useRef<HTMLInputElement>(null);
  useLayoutEffect(() => {
    if (!field.current?.value) field.current?.focus();
  }, []);
  return (
    <>
      <Heading text={t("view.search")} unseen />
      <form
        class="search-field"
        onSubmit={(event) => {
          event.preventDefault();
          moveFocus("down"); // That also closes the screen's keyboard.
        }}
      >
        <Icon name="search" />
        <input
          ref={field}
          id="search"
          type="search"
          aria-label={t("view.search")}
          placeholder={t("view.search")}
          autocomplete="off"
          maxLength={maxLength}
          value={typed}
          onInput={(event) => setTyped(event.currentTarget.value)}
        />
      </form>
      {q ? (results ?? <Pending problem={problem} />) : <Empty icon="search" text={t("search.hint")} />}
    </>
  );
}

function Results({ q, found }: { q: string; found: Schema<"Results"> }) {
  if (!Object.values(found).some((list) => list.length)) return <Empty icon="search" text={t("search.none", { q })} />;
  return (
    <>
      <Row heading={t("list.channels")} entries={found.channels} wide />
      <Row heading={t("view.movies")} entries={found.movies} />
      <Row heading={t("view.series")} entries={found.series} />
      <Broadcasts heading={t("list.programmes")} broadcasts={found.programmes} />
      <Row heading={t("list.episodes")} entries={found.episodes} wide />
    </>
  );
}
