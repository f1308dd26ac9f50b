// Folders of videos, and the files that lie beside a video. The origin says which file is what.
import { effect, signal } from "@preact/signals";
import { ApiError, api, asError, base64, body, type Schema, toast } from "../ui";
import { fingerprint, start } from "./uploads";

/** Files are those that the operator has chosen, by their path. */
export type Files = Map<string, File>;

/** Options are what all jobs of one upload have in common. */
export type Options = Omit<Schema<"JobRequest">, "film" | "size">;

export function readTree(files: Files, loose: boolean) {
  const list = [...files].map(([path, { size }]) => ({ path, size }));
  return body(api.POST("/api/v1/vod-tree", { body: { files: list, loose } }));
}

/** filesIn returns the files in dropped folders, and those that were dropped with them. */
export async function filesIn(entries: FileSystemEntry[], files: Files = new Map()) {
  for (const entry of entries) {
    if (entry.isFile) {
      files.set(entry.fullPath.slice(1), await new Promise((...to) => (entry as FileSystemFileEntry).file(...to)));
      continue;
    }
    const reader = (entry as FileSystemDirectoryEntry).createReader();
    const next = () => new Promise<FileSystemEntry[]>((...to) => reader.readEntries(...to));
    for (let some = await next(); some.length; some = await next()) await filesIn(some, files);
  }
  return files;
}

/** sendSidecars gives a video's details and sidecars to its job, or to the video that was made of the same file. */
export async function sendSidecars(video: Schema<"TreeVideo">, files: Files, fingerprint: string) {
  const sidecars = [];
  for (const one of video.sidecars) sidecars.push({ ...one, data: await base64(files.get(one.path) ?? new Blob()) });
  const request = {
    params: { path: { film: video.film } },
    body: { fingerprint, file: video.path, details: video.details, sidecars },
  };
  const { notes } = await body(api.PUT("/api/v1/jobs/{film}/sidecars", request));
  for (const note of notes) toast(note, "warn");
}

/** pending counts the videos of folders whose upload has not started, and failed says why some were not added. */
export const pending = signal(0);
export const failed = signal<string[]>([]);

effect(() => {
  if (!pending.value) return;
  const ask = (e: Event) => e.preventDefault();
  addEventListener("beforeunload", ask);
  return () => removeEventListener("beforeunload", ask);
});

/** startVideo starts the job of a folder's video, and returns a function that uploads its file. */
async function startVideo(video: Schema<"TreeVideo">, files: Files, options: Options) {
  const file = files.get(video.path) ?? new File([], video.path);
  const digest = await fingerprint(file);
  const request = { ...options, film: video.film, file: video.path, size: file.size, fingerprint: digest };
  try {
    const job = await body(api.POST("/api/v1/jobs", { body: request }));
    await sendSidecars(video, files, digest);
    return () => job.state === "uploading" && start(file, job);
  } catch (e) {
    if (!(e instanceof ApiError) || e.reason !== "film_exists") throw e;
    await sendSidecars(video, files, digest).catch(() => Promise.reject(e)); // they are refused if it is another file's
    return () => false;
  }
}

/** uploadTree uploads one video after the other, so that a large folder waits for room in the origin's queue. */
export async function uploadTree(videos: Schema<"TreeVideo">[], files: Files, options: Options) {
  pending.value += videos.length;
  failed.value = [];
  for (const video of videos) {
    let upload: (() => unknown) | undefined;
    while (!upload) {
      try {
        upload = await startVideo(video, files, options);
      } catch (e) {
        if (e instanceof ApiError && [0, 429, 502, 503, 504].includes(e.status)) {
          await new Promise((resolve) => setTimeout(resolve, 5000));
        } else {
          failed.value = [...failed.peek(), asError(e).message];
          break;
        }
      }
    }
    pending.value--;
    await upload?.();
  }
}
