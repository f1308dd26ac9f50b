// All that lies over the picture once the controls have loaded.

import { useState } from "preact/hooks";
import { linkHasMore } from "../../service/link.ts";
import { About } from "./about.tsx";
import { Actions } from "./actions.tsx";
import { Controls } from "./controls.tsx";
import { Heading } from "./heading.tsx";
import { useChosenLanguages } from "./languages.ts";
import { Channels, Episodes } from "./lists.tsx";
import { UpNext } from "./next.tsx";
import type { PanelName } from "./panel.tsx";
import { usePosition } from "./position.ts";
import { useRemote } from "./remote.ts";
import { useMediaSession } from "./session.ts";
import type { Showing } from "./showing.ts";
import { Touch } from "./touch.tsx";
import { useDial, useLastChannel, useZap } from "./zapping.ts";

export function EmbeddedScreen(showing: Showing) {
  const { entry, past, media } = showing;
  useMediaSession(showing);
  useChosenLanguages(media);
  return (
    <>
      <p slot="top-chrome" class="caption">
        <b>{entry?.title}</b> {(past ?? entry?.now)?.title}
      </p>
      <Touch {...showing} />
      <Controls {...showing} />
    </>
  );
}

export function Screen({ earlyKeys, ...showing }: Showing & { earlyKeys: KeyboardEvent[] }) {
  const { kind, name, entry, media, alone } = showing;
  const [panel, setPanel] = useState<PanelName>();
  const hasMore = linkHasMore && !alone;
  const ownList = kind === "live" ? "channels" : entry?.series ? "episodes" : undefined;
  const list = hasMore ? ownList : undefined;
  const close = () => {
    media.focus();
    setPanel(undefined);
  };
  const zap = useZap(entry);
  const toLastChannel = useLastChannel(showing);
  const dial = useDial(close, toLastChannel);
  useRemote({ ...showing, hasMore, list, open: setPanel, close, zap, dial, toLastChannel }, earlyKeys);
  useMediaSession(showing, zap);
  usePosition(showing);
  useChosenLanguages(media);
  return (
    <>
      {panel === "channels" && <Channels playing={name} close={close} />}
      {panel === "episodes" && entry && <Episodes playing={entry} close={close} />}
      {panel === "about" && <About {...showing} close={close} />}
      <Heading {...showing} hasMore={hasMore} />
      <Touch {...showing} />
      <Controls {...showing}>
        <Actions {...showing} list={list} hasMore={hasMore} open={setPanel} />
      </Controls>
      <UpNext key={name} {...showing} />
      {dial.text && (
        <p class="screen-digits" role="status" {...{ noautohide: "" }}>
          {dial.text}
        </p>
      )}
    </>
  );
}
