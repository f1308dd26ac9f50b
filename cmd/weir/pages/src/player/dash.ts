// Shaka, which plays DASH. Its script is as large as that of hls.js, so only a page that plays DASH loads it.

import type shaka from "shaka-player/dist/shaka-player.dash-es2021";
import { cannotDecrypt, type Locked } from "../decrypt.ts";
import { cmcd } from "./reports.ts";
import { loadShaka } from "./scripts.ts";

export type Shaka = shaka.Player;
export type ShakaError = shaka.util.Error;

type Xml = shaka.extern.xml.Node;

const child = (parent: Xml | undefined, name: string) =>
  parent?.children.find((x): x is Xml => typeof x !== "string" && x.tagName === name);

/** Shaka starts at suggestedPresentationDelay, which is for players without low latency, so this shortens it. */
function manifestPreprocessorTXml(mpd: Xml) {
  const target = Number(Reflect.get(child(child(mpd, "ServiceDescription"), "Latency")?.attributes ?? {}, "target"));
  // The target is 1.5 s and three parts. Shaka needs one of those parts, since its start adds the others.
  if (target > 0) Object.assign(mpd.attributes, { suggestedPresentationDelay: `PT${(1 + target / 3000).toFixed(3)}S` });
}

/** Returns a player that is not attached yet. */
export async function newShaka(): Promise<Shaka> {
  const { Player, polyfill } = await loadShaka();
  polyfill.installAll();
  const player = new Player();
  player.configure({
    cmcd: { enabled: true, ...cmcd() },
    abr: { restrictToElementSize: true },
    // Shaka would take the guessed end of a growing segment for the present.
    manifest: { retryParameters: { baseDelay: 100 }, dash: { autoCorrectDrift: false, manifestPreprocessorTXml } },
    streaming: { lowLatencyMode: true }, // which counts only for an MPD that offers it
  });
  // Otherwise Shaka stays as late as its start took. The target counts from the MPD's own distance to live.
  const liveSync = { enabled: true, targetLatency: 0, targetLatencyTolerance: 0.3 };
  player.addEventListener(
    "manifestparsed",
    () => player.getManifest()?.isLowLatency && player.configure({ streaming: { liveSync } }),
  );
  return player;
}

/** The status of the response that an error is about. */
export const statusOf = ({ code, data }: ShakaError): number | undefined => (code === 1001 ? data[1] : undefined);

/** Returns what an error says about decryption, if anything. */
export function shakaLock({ code, category }: ShakaError): Locked | undefined {
  // In order: no key system of the MPD is known, supported, or starts; none has a licence URL; the browser has no EME.
  if ([6000, 6001, 6002, 6012, 6020].includes(code)) return cannotDecrypt();
  return category === 6 ? "unlicensed" : undefined;
}
