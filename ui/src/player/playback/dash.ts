// Shaka, which plays DASH. Its script is as large as that of hls.js, so only a page that plays DASH loads it.

import type shaka from "shaka-player/dist/shaka-player.dash-es2021";
import { cannotDecrypt, clearKey, type Locked, linkedCredential, withQuery } from "../../decrypt.ts";
import { loadShaka } from "../page/scripts.ts";
import { discountPauses } from "./growing.ts";
import { keepsSpeed } from "./platform.ts";
import { cmcd } from "./reports.ts";
import type { Fetched } from "./start.ts";

export type Shaka = shaka.Player;
export type ShakaError = shaka.util.Error;

type Xml = shaka.extern.xml.Node;

const child = (parent: Xml | undefined, name: string) =>
  parent?.children.find((x): x is Xml => typeof x !== "string" && x.tagName === name);

/** Returns the latency in milliseconds that an MPD asks for. Only one with low latency has it. */
const latencyTarget = (mpd: Xml) =>
  Number(Reflect.get(child(child(mpd, "ServiceDescription"), "Latency")?.attributes ?? {}, "target"));

/** Shaka starts at suggestedPresentationDelay, which is for players without low latency, so this shortens it. */
function shortenDelay(mpd: Xml) {
  const target = latencyTarget(mpd);
  // The target is 1.5 s and three parts. Shaka needs one of those parts, since its start adds the others.
  if (target > 0) Object.assign(mpd.attributes, { suggestedPresentationDelay: `PT${(1 + target / 3000).toFixed(3)}S` });
}

/** A channel has a buffer of a few segments, and Shaka goes on after the last attempt. */
const forChannels = { connectionTimeout: 2500, stallTimeout: 2500, maxAttempts: 4, baseDelay: 100 };
/** A video fails with its last attempt, so these outlast a line that is down for most of a minute. */
const forVideos = { connectionTimeout: 5000, stallTimeout: 5000, maxAttempts: 8, baseDelay: 100 };
/** Shaka takes undefined for its default. */
const byDefault = { connectionTimeout: undefined, stallTimeout: undefined, maxAttempts: undefined };

/** Returns how soon Shaka should give up on a silent edge and try the next. */
export function retriesFor(mpd: Xml) {
  // The first BaseURL is the host that sent the MPD, which the others list again.
  const edges = mpd.children.filter((x) => typeof x !== "string" && x.tagName === "BaseURL").length - 1;
  // At low latency, requests wait at the edge for as long as the encoder pauses.
  if (!child(mpd, "ContentSteering") || edges < 2 || latencyTarget(mpd) > 0) return byDefault;
  return Reflect.get(mpd.attributes, "type") === "dynamic" ? forChannels : forVideos;
}

/** Adds the viewer's credential to a request for a vendor's licence. weir's own keys need none. */
function showCredential(request: shaka.extern.Request) {
  const { drmInfo } = request;
  if (!drmInfo || drmInfo.keySystem === clearKey) return;
  const credential = linkedCredential();
  // The request's own URL has CMCD, which a vendor may refuse, and in a retry it has the credential already.
  request.uris = [withQuery(drmInfo.licenseServerUri, credential)];
  Object.assign(request.headers, credential.headers);
}

/** Returns a player that is not attached yet. */
export async function newShaka(): Promise<Shaka> {
  const library = await loadShaka();
  const { Player, net, polyfill } = library;
  polyfill.installAll();
  const player = new Player();
  discountPauses(player, library);
  player.getNetworkingEngine()?.registerRequestFilter((type, request) => {
    if (type === net.NetworkingEngine.RequestType.LICENSE) showCredential(request);
  });
  let retryParameters: ReturnType<typeof retriesFor> = byDefault;
  let isSynced = false;
  const manifestPreprocessorTXml = (mpd: Xml) => {
    shortenDelay(mpd);
    if (!isSynced && latencyTarget(mpd) > 0) {
      isSynced = true;
      // Otherwise Shaka stays as late as its start took. The target counts from the MPD's own distance to live.
      player.configure("streaming.liveSync", { enabled: true, targetLatency: 0, targetLatencyTolerance: 0.3 });
    }
    const wanted = retriesFor(mpd);
    if (wanted === retryParameters) return;
    retryParameters = wanted;
    player.configure({ manifest: { retryParameters }, streaming: { retryParameters } });
  };
  player.configure({
    cmcd: { enabled: true, ...cmcd() },
    abr: { restrictToElementSize: true },
    accessibility: { handleForcedSubtitlesAutomatically: false }, // watch/subtitles.ts does, for all engines
    // Shaka would take the guessed end of a growing segment for the present.
    manifest: { retryParameters: { baseDelay: 100 }, dash: { autoCorrectDrift: false, manifestPreprocessorTXml } },
    streaming: { lowLatencyMode: true }, // which counts only for an MPD that offers it
  });
  // With liveSync off, Shaka would take the speeds that the MPD allows.
  if (keepsSpeed()) player.configure("streaming.liveSync", { enabled: true, minPlaybackRate: 1, maxPlaybackRate: 1 });
  return player;
}

/** Gives Shaka the first MPD, if the page has it already, and tells where each further one has come from. */
export async function followMPDs(player: Shaka, first: Fetched | undefined, arrived: (url: string) => void) {
  const { net, util } = await loadShaka();
  const network = player.getNetworkingEngine();
  network?.registerResponseFilter((type, { uri }) => {
    if (type === net.NetworkingEngine.RequestType.MANIFEST) arrived(uri);
  });
  if (!network || !first) return;
  // A filter cannot respond, so this takes the place of the first request.
  const { request } = network;
  network.request = () => {
    network.request = request;
    const response = { uri: first.url, data: new TextEncoder().encode(`${first.data}`), headers: {} };
    return util.AbortableOperation.completed(response) as ReturnType<typeof request>;
  };
}

/** The status of the response that an error is about. */
export const statusOf = ({ code, data }: ShakaError): number | undefined => (code === 1001 ? data[1] : undefined);

/** Returns what an error says about decryption, if anything. */
export function shakaLock({ code, category }: ShakaError): Locked | undefined {
  // In order: no key system of the MPD is known, supported, or starts; none has a licence URL; the browser has no EME.
  if ([6000, 6001, 6002, 6012, 6020].includes(code)) return cannotDecrypt();
  return category === 6 ? "unlicensed" : undefined;
}
