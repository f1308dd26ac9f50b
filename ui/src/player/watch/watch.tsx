// The page and the iframe of one channel or video.

import "./watch.css";
import { useEffect, useState } from "preact/hooks";
import { param } from "../page/router.ts";
import { type Details, endpoint, useAPI } from "../service/api.ts";
import type { Title } from "../service/link.ts";
import { Player } from "./player.tsx";

/** Returns what the catalogue says of a title: null if it is not listed, and undefined until that is known. */
function useEntry({ kind, name }: Title): Details | null | undefined {
  // An event may be moved, cancelled or extended until it is over.
  const [mayChange, setMayChange] = useState(false);
  const seconds = kind === "vod" ? 600 : mayChange ? 10 : 30;
  const { data, problem } = useAPI(endpoint("title", { id: `${kind}/${name}` }), seconds);
  const state = data?.event?.state;
  useEffect(() => setMayChange(state === "upcoming" || state === "live"), [state]);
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
