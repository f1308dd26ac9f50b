// Reads the viewers' API (docs/reference/viewer-api.md), with the types that its OpenAPI document gives.

import { useEffect, useState } from "preact/hooks";
import type { components, paths } from "../../viewerapi.d.ts";
import { edgeURL, type Params, queryOf } from "./link.ts";
import { isRefusal, isTransient, type Problem, problemOf, request, waitAfter } from "./problem.ts";
import { jittered } from "./retry.ts";
import { atSite, type Init } from "./site.ts";

export const apiRoot = "/catalog/viewer/v1/";

export type Schema<Name extends keyof components["schemas"]> = components["schemas"][Name];
export type Entry = Schema<"Title">;
export type Details = Schema<"Details">;
export type Programme = Schema<"Programme">;

/** The operations by their paths below the root. */
export type Routes = { [P in keyof paths as P extends `${typeof apiRoot}${infer Rest}` ? Rest : never]: paths[P] };
export type ResponseOf<O> = O extends { responses: { 200: { content: { "application/json": infer T } } } } ? T : never;
type QueryOf<O> = O extends { parameters: { query?: infer Q } } ? Q : never;

/** A path below the root with its query, whose response is a T. */
export type Path<T> = string & { readonly response?: T };

export function endpoint<R extends keyof Routes>(
  route: R,
  query?: QueryOf<Routes[R]["get"]>,
): Path<ResponseOf<Routes[R]["get"]>> {
  return route + queryOf((query ?? {}) as Params);
}

/** Reads a path. What follows a "#" is sent as a form: see memory/inbody.ts. */
export async function get<T>(path: Path<T>): Promise<T> {
  const [route, form] = path.split("#");
  const init: Init = form ? { method: "POST", body: new URLSearchParams(form), onlyReads: true } : {};
  return (await request(edgeURL(apiRoot + route), init)).json();
}

export interface Reading<T> {
  data?: T;
  problem?: Problem;
}

/** The latest responses, by which a view that the viewer returns to is there at once. */
const readings = new Map<string, Reading<unknown> & { at: number; holds: number }>();
const maxReadings = 60;
const underWay = new Map<string, Promise<void>>();
/** The mean seconds until a failed request is sent again, and for which a response counts as new. */
const pause = 5;

async function read(path: string) {
  let reading: Reading<unknown>;
  let holds = pause; // the seconds before which no view requests the path again
  try {
    reading = { data: await get(path) };
  } catch (error) {
    const problem = problemOf(error);
    holds = waitAfter(error);
    const withdrawn = isRefusal(problem) || problem === "unknown";
    reading = { problem, data: withdrawn ? undefined : readings.get(path)?.data };
  }
  underWay.delete(path);
  readings.delete(path);
  readings.set(path, { ...reading, at: Date.now(), holds });
  for (const oldest of [...readings.keys()].slice(0, -maxReadings)) readings.delete(oldest);
}

/**
 * Reads a path, and again every so many seconds while the page is visible, and when `occasion` changes. An outage keeps
 * the last response.
 */
export function useAPI<T>(path: Path<T> | undefined, seconds = 300, occasion?: unknown): Reading<T> {
  const [own, setOwn] = useState<{ path?: string; reading?: Reading<unknown> }>({});
  // biome-ignore lint/correctness/useExhaustiveDependencies: the occasion only says when to read.
  useEffect(() => {
    if (!path) return;
    let timer = 0;
    let stopped = false;
    const refresh = async () => {
      const last = readings.get(path);
      const isNew = last && Date.now() - last.at < 1000 * last.holds;
      if (!isNew && !underWay.has(path)) underWay.set(path, read(path));
      await underWay.get(path);
      if (stopped) return;
      const reading = readings.get(path);
      setOwn({ path, reading });
      wait(isTransient(reading?.problem) ? jittered(pause) : seconds);
    };
    const wait = (time: number) => {
      timer = setTimeout(() => (document.hidden ? wait(1) : refresh()), 1000 * time);
    };
    refresh();
    return () => {
      stopped = true;
      clearTimeout(timer);
    };
  }, [path, seconds, occasion]);
  return ((own.path === path ? own.reading : readings.get(path ?? "")) ?? {}) as Reading<T>;
}

export { idOf } from "../memory/merge.ts";

/** Returns the URL of a poster or logo. One on another host is not loaded. */
export const imageURL = (path?: string) => (path?.match(/^\/[^/]/) ? atSite(edgeURL(path)) : undefined);
