import { useEffect, useState } from "preact/hooks";
import { ApiError, asError, body, changes, token } from "./api";
import { hasUnsaved } from "./unsaved";

/** A Poll has the latest data, and the error if the latest request failed. It has neither at first. */
export type Poll<T> = { data?: T; error?: Error };

const timeout = 15_000;

/** The first request of each poll since its inputs changed, while it is under way. */
const first = new Set<Promise<unknown>>();

const painted = () => new Promise((resolve) => requestAnimationFrame(() => setTimeout(resolve)));

/** Data end with the login that has read them, unless a form would lose its input. The shell then hides them. */
const endsData = (error?: Error) =>
  error instanceof ApiError && (error.status === 403 || (error.status === 401 && !hasUnsaved()));

/** settled waits until the page shows the data for what was typed last. */
export async function settled() {
  await painted();
  await Promise.allSettled(first);
  await painted();
}

/**
 * usePoll repeats a request while the page is visible, with a pause of `every` milliseconds (0: it does not repeat).
 * It requests at once when `inputs` differ, compared as JSON, and after each change or login. A request that is
 * outdated is cancelled. Where `request` returns false, there is nothing to request.
 */
export function usePoll<T>(
  request: (signal: AbortSignal) => Promise<{ data?: T }> | false,
  inputs: unknown[] = [],
  every = 2000,
): Poll<T> {
  const [state, setState] = useState<Poll<T> & { about?: string }>({});
  const about = JSON.stringify(inputs);
  const key = JSON.stringify([about, every, changes.value, token.value]);
  // biome-ignore lint/correctness/useExhaustiveDependencies: the key stands for all that the request depends on.
  useEffect(() => {
    const outdated = new AbortController();
    const { signal } = outdated;
    let timer = 0;
    async function turn() {
      if (document.hidden) return document.addEventListener("visibilitychange", turn, { once: true, signal });
      const sent = request(AbortSignal.any([signal, AbortSignal.timeout(timeout)]));
      if (!sent) return setState({});
      const result: Poll<T> = await body(sent).then(
        (data) => ({ data }),
        (e) => ({ error: asError(e) }),
      );
      if (signal.aborted) return;
      // Below an error, the data of other inputs would pass for these.
      const keeps = !endsData(result.error);
      setState((old) => ({ data: keeps && old.about === about ? old.data : undefined, ...result, about }));
      if (every || result.error) timer = setTimeout(turn, every || 5000);
    }
    const started: Promise<void> = turn().finally(() => first.delete(started));
    first.add(started);
    return () => {
      outdated.abort();
      clearTimeout(timer);
    };
  }, [key]);
  return state;
}
