// Why a viewer gets nothing, and the words for it.

/** The reason code of the edge's response, or one of the player's own. */
export type Problem = string;

/** Thrown for a request that has failed. */
export class Failure extends Error {
  constructor(readonly problem: Problem) {
    super(problem);
  }
}

export const problemOf = (error: unknown): Problem => (error instanceof Failure ? error.problem : "unreachable");

/** Whether the edge refuses this viewer. The player does not retry then: it would take the stream from another device. */
export const isRefusal = (problem: Problem) => /^(token_|subscriber_|territory|age_limit|session_refused|refused)/.test(problem);

/** Whether the player stops trying. */
export const isFinal = (problem: Problem) =>
  isRefusal(problem) || problem === "insecure" || problem === "undecryptable";

/** Does what AbortSignal.timeout does, which televisions lack. */
export function abortAfter(seconds: number): AbortSignal {
  const controller = new AbortController();
  setTimeout(() => controller.abort(), 1000 * seconds);
  return controller.signal;
}

/** Returns a successful response, or throws. The deadline allows for a channel on demand that is opening. */
export async function request(url: string | URL, init?: RequestInit): Promise<Response> {
  const response = await fetch(url, { signal: abortAfter(20), ...init });
  if (response.ok) return response;
  const reason = /^[a-z_]+/.exec(await response.text())?.[0] ?? "";
  if (response.status === 403) throw new Failure(isRefusal(reason) ? reason : "refused");
  if (reason === "rate_login") throw new Failure(reason);
  if ((response.status === 404 || response.status === 400) && reason !== "not_yet") throw new Failure("unknown");
  const offAir = reason === "not_yet" || reason.startsWith("source_") || response.status === 410;
  throw new Failure(offAir ? "off_air" : "unreachable");
}

type Words = readonly [headline: string, advice: string];

const newLink = "Ask for a new link where you got this one.";
const words: Record<Problem, Words> = {
  off_air: ["This channel is not on air", "It starts here by itself when it is."],
  unknown_live: [
    "There is no channel with this name",
    "Check the link. A new channel starts here when it goes on air.",
  ],
  unknown_vod: ["There is no video with this name", "Check the link. The video may have been removed."],
  unknown: ["There is no catalogue here", "Use the link to a channel or a video."],
  unreachable: ["The server does not respond", "Check your connection. This page keeps trying."],
  unplayable: ["This browser cannot play the stream", "Try another browser or device."],
  insecure: ["This stream needs a secure connection", "It is encrypted. Open this page with https:// in its address."],
  undecryptable: [
    "This browser cannot decrypt the stream",
    "Allow protected content in its settings, or try another browser or device.",
  ],
  unlicensed: [
    "There is no licence for this stream",
    "This page keeps trying. If that does not help, ask your provider.",
  ],
  token_missing: ["You need a link to watch", "Open the whole link that you were given."],
  token_expired: ["This link has expired", newLink],
  token_revoked: ["This link has been revoked", newLink],
  token_streams: ["Too many streams at once", "Stop watching on another device, and try again in a minute."],
  token_not_yet: ["This link is not valid yet", "Try again when the programme starts."],
  token_time: ["This link is not valid at this time", "It is only for a certain programme."],
  token_path: ["This link is for something else", newLink],
  token_address: ["This link does not work on this network", newLink],
  token_country: ["This link does not work in this country", "The stream is available only in some countries."],
  territory: ["This is not available in your country", "It may be shown only in some countries."],
  subscriber_unknown: ["The name or the password is wrong", "Check both, or ask your provider."],
  subscriber_expired: ["Your subscription has expired", "Renew it with your provider."],
  subscriber_suspended: ["Your subscription is suspended", "Ask your provider why."],
  subscriber_package: ["Your subscription does not include this", "Ask your provider for a package that has it."],
  subscriber_streams: ["Too many streams at once", "Stop watching on another device, and try again."],
  rate_login: ["There were too many wrong passwords", "Wait a minute, and try again."],
  session_refused: ["You may not watch this now", "Ask your provider why."],
};

export function explain(problem: Problem): Words {
  return words[problem] ?? ["This link is not valid", "Check that you have copied all of it."];
}
