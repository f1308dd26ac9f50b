// The page and the iframe of one channel or video.

import "./watch.css";
import { useEffect } from "preact/hooks";
import { param } from "../page/router.ts";
import { type Details, endpoint, useAPI } from "../service/api.ts";
import type { Title } from "../service/link.ts";
import { Player } from "./player.tsx";

/** Returns what the catalogue says of a title: null if it is not listed, and undefined until that is known. */
function useEntry({ kind, name }: Title): Details | null | undefined {
  const { data, problem } = useAPI(endpoint("title", { id: `${kind}/${name}` }), kind === "live" ? 30 : 600);
  const entry = problem === "unknown" ? null : (data ?? (problem ? null : undefined));
  useEffect(() => {
    document.title = entry?.title ?? name;
  }, [entry, name]);
  return entry;
}

function linkedStart(): number | undefined {
  const text = param("start") ?? "";
  return /^\d{1,10}$/.test(text) ? Number(text) : undefined;
}

export function Embed(title: Title) {
  return (
    <main class="embed">
      <Player {...title} entry={useEntry(title)} start={linkedStart()} embedded />
    </main>
  );
}

/** Fills the window, and takes all keys. */
export function Watch(props: Title & { alone?: boolean }) {
  return (
    <main class="watch">
      <Player {...props} entry={useEntry(props)} start={linkedStart()} />
    </main>
  );
}
