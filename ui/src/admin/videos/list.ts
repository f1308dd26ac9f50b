import { api, type Schema, usePoll } from "../ui";

/** A Video is made of a file, or is an asset. */
export type Video = Schema<"Film"> | Schema<"Asset">;

export const nameOf = (v: Video) => ("film" in v ? v.film : v.asset);
export const titleOf = (v: Video) => v.catalog_title || nameOf(v);

/** useVideos polls one page of the videos and assets together. */
export function useVideos(
  query: { q: string; offset?: number; limit: number; order: "name" | "newest" },
  every = 2000,
) {
  const { data, error } = usePoll((signal) => api.GET("/api/v1/vod", { params: { query }, signal }), [query], every);
  const newer = (a: Video, b: Video) => (query.order === "newest" ? Date.parse(b.made) - Date.parse(a.made) : 0);
  const all: Video[] | undefined = data && [...(data.films ?? []), ...data.assets];
  const rows = all?.sort((a, b) => newer(a, b) || (nameOf(a) < nameOf(b) ? -1 : 1));
  return { rows, total: data?.total, unknown: data?.films_unknown, error };
}
