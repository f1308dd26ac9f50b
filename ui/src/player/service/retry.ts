// How long the app waits before it repeats a request. A whole audience fails at one moment, and must not return at one.

/** Returns a random time from half of so many seconds to half as much again. */
export const jittered = (seconds: number) => seconds * (0.5 + Math.random());

/** Calls a function again after about so many seconds, and returns the timer. */
export const retryIn = (seconds: number, retry: () => void) => setTimeout(retry, 1000 * jittered(seconds));
