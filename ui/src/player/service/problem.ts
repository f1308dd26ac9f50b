// Why a viewer gets nothing. explain.ts has the words for it.

import { send } from "./site.ts";

/** The reason code of the edge's response, or one of the player's own. */
export type Problem = string;

/** Thrown for a request that has failed. */
export class Failure extends Error {
  readonly problem: Problem;
  /** The seconds of the response's Retry-After. */
  readonly retryAfter: number;

  constructor(problem: Problem, retryAfter = 0) {
    super(problem);
    this.problem = problem;
    this.retryAfter = retryAfter;
  }
}

export const problemOf = (error: unknown): Problem => (error instanceof Failure ? error.problem : "unreachable");

/** Returns the least seconds until a failed request may be repeated. The jitter spreads the viewers of a surge. */
export const waitAfter = (error: unknown) =>
  error instanceof Failure ? error.retryAfter * (1 + Math.random() / 4) : 0;

/** Whether the same request may succeed in a moment. */
export const isTransient = (problem?: Problem) => problem === "unreachable" || problem === "busy";

/** Returns the failure for a response that refuses for overload. A proxy may have removed or changed Retry-After. */
function overloadOf({ status, headers }: Response, reason: string): Failure | undefined {
  if (status !== 503 || !reason.startsWith("overload")) return undefined;
  return new Failure("busy", retryAfterOf(headers));
}

function retryAfterOf(headers: Headers) {
  const seconds = Number(headers.get("Retry-After"));
  return seconds >= 1 ? Math.min(seconds, 600) : 5;
}

/** Whether the edge refuses this viewer. The player does not retry then: it would take the stream from another device. */
export const isRefusal = (problem: Problem) =>
  /^(token_|subscriber_|territory|age_limit|session_refused|refused)/.test(problem);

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
export async function request(url: string | URL, init?: RequestInit, awaited?: () => boolean): Promise<Response> {
  const response = await send(`${url}`, { signal: abortAfter(20), ...init }, awaited);
  if (response.ok) return response;
  const reason = /^[a-z_]+/.exec(await response.text())?.[0] ?? "";
  if (response.status === 403) throw new Failure(isRefusal(reason) ? reason : "refused");
  if (reason === "rate_login") throw new Failure(reason);
  if (response.status === 429) throw new Failure("unreachable", retryAfterOf(response.headers));
  if (reason === "no_catalog") throw new Failure("unknown");
  if ((response.status === 404 || response.status === 400) && reason !== "not_yet") throw new Failure("unknown");
  const offAir = reason === "not_yet" || reason.startsWith("source_") || response.status === 410;
  throw overloadOf(response, reason) ?? new Failure(offAir ? "off_air" : "unreachable");
}
