// The page and the iframe of one channel or video.

import "./watch.css";
import { useEffect, useState } from "preact/hooks";
import { param } from "../page/router.ts";
import { endpoint, useAPI } from "../service/api.ts";
import type { Title } from "../service/link.ts";
import { Player } from "./player.tsx";

/** Returns the player's properties about what the catalogue says of a title. */
function useEntry({ kind, name }: Title) {
  // The catalogue has withheld the title for as long as the edge has refused it.
  const [admission, setAdmission] = useState<object>();
  // An event may be moved, cancelled or extended until it is over.
  const [mayChange, setMayChange] = useState(false);
  const seconds = kind === "vod" ? 600 : mayChange ? 10 : 30;
  const { data, problem } = useAPI(endpoint("title", { id: `${kind}/${name}` }), seconds, admission);
  const state = data?.event?.state;
  useEffect(() => setMayChange(state === "upcoming" || state === "live"), [state]);
  const entry = problem === "unknown" ? null : (data ?? (problem ? null : undefined));
  useEffect(() => {
    document.title = entry?.title ?? name;
  }, [entry, name]);
  return { entry, onAdmitted: () => setAdmission({}) };
}

function linkedStart(): number | undefined {
  const text = param("start") ?? "";
  return /^\d{1,10}$/.test(text) ? Number(text) : undefined;
}

export function Embed(title: Title) {
  return (
    <main class="embed">
      <Player {...title} {...useEntry(title)} start={linkedStart()} embedded />
    </main>
  );
}

/** Fills the window, and takes all keys. */
export function Watch(props: Title & { alone?: boolean }) {
  return (
    <main class="watch">
      <Player {...props} {...useEntry(props)} start={linkedStart()} />
    </main>
  );
}
