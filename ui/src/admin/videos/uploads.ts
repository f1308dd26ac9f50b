// The uploads of this tab. They run one after the other, whichever view is shown, and resume after a failure.
import { effect, signal } from "@preact/signals";
import {
  ApiError,
  api,
  asError,
  askForLogin,
  authorization,
  body,
  changes,
  errorOf,
  proxyLimit,
  type Schema,
  toast,
} from "../ui";
import { Pieces } from "./pieces.ts";

export type Upload = {
  file: File;
  job: Schema<"Job">;
  state: "waiting" | "uploading" | "interrupted" | "stopped";
  sent: number;
  /** Bytes per second. */
  rate?: number;
  /** When the rate was last measured, and how much had been sent. A piece may be too short for that. */
  measured?: { at: number; sent: number };
  /** Why it is interrupted, or has stopped until the operator resumes it. */
  error?: string;
  cancelled: AbortController;
};

export const uploads = signal<Upload[]>([]);

/** What one upload has learnt about a proxy's limit holds for the next. */
const pieces = new Pieces();
/** A request that makes no progress for this many milliseconds is given up. */
const stall = 45_000;

effect(() => {
  if (!uploads.value.length) return;
  const ask = (e: Event) => e.preventDefault();
  addEventListener("beforeunload", ask);
  return () => removeEventListener("beforeunload", ask);
});

/** fingerprint tells files apart by their date and by samples. Browsers have crypto.subtle only on HTTPS and localhost. */
export async function fingerprint(file: File) {
  const samples = 16;
  const length = 16 << 10;
  let hash = 0x811c9dc5; // FNV-1a
  for (let i = 0; i < samples; i++) {
    const at = Math.floor((Math.max(0, file.size - length) * i) / (samples - 1));
    for (const byte of await read(file, at, length)) hash = Math.imul(hash ^ byte, 0x01000193);
  }
  return `${file.size}-${file.lastModified}-${hash >>> 0}`;
}

async function read(file: File, at: number, length: number) {
  try {
    return new Uint8Array(await file.slice(at, at + length).arrayBuffer());
  } catch (cause) {
    throw new Error(`The browser cannot read ${file.name}: it is a folder, or was changed or moved.`, { cause });
  }
}

function update(upload: Upload, fields: Partial<Upload>) {
  Object.assign(upload, fields);
  uploads.value = [...uploads.peek()];
}

/** forget stops an upload in this tab. Its job stays. */
export function forget(id: string) {
  for (const upload of uploads.peek()) if (upload.job.id === id) upload.cancelled.abort();
  uploads.value = uploads.peek().filter((u) => u.job.id !== id);
}

let queue = Promise.resolve();

/** start sends a job what it lacks of a file, after the earlier uploads. Its promise is kept when that has ended. */
export function start(file: File, job: Schema<"Job">) {
  if (uploads.peek().some((u) => u.job.id === job.id && u.state !== "stopped")) return queue;
  forget(job.id);
  const upload: Upload = { file, job, state: "waiting", sent: job.received, cancelled: new AbortController() };
  uploads.value = [...uploads.peek(), upload];
  queue = queue.then(async () => {
    try {
      await run(upload);
      forget(job.id);
    } catch (e) {
      if (upload.cancelled.signal.aborted) return;
      update(upload, { state: "stopped", error: asError(e).message });
      toast(`The upload of ${file.name} has stopped. ${upload.error}`, "bad");
    }
    changes.value++;
  });
  return queue;
}

/** isTransient tells whether the node or the network may get over an error without the operator. */
const isTransient = (e: unknown) =>
  e instanceof ApiError && ([0, 400, 408, 409, 429].includes(e.status) || (e.status >= 500 && e.status !== 507));

async function run(upload: Upload) {
  const { file, job: first, cancelled } = upload;
  for (let failures = 0, known = false; ;) {
    cancelled.signal.throwIfAborted();
    try {
      // Only the origin knows how much has arrived, and whether the job has ended meanwhile.
      const signal = AbortSignal.any([cancelled.signal, AbortSignal.timeout(stall)]);
      const params = { path: { film: first.film } };
      const job = known ? upload.job : await body(api.GET("/api/v1/jobs/{film}", { params, signal }));
      if (job.id !== first.id) return toast(`The upload of ${file.name} was replaced by that of ${job.file}.`, "warn");
      if (job.error) return toast(job.error, "bad");
      if (job.state === "cancelled") return toast(`The upload of ${file.name} was cancelled.`, "warn");
      if (job.state !== "uploading") return toast(`${file.name} is uploaded.`);
      if (job.received > upload.job.received) failures = 0;
      update(upload, { job, state: "uploading", sent: job.received, error: undefined });
      known = false;
      await read(file, job.received, 1); // a request would only report a network error
      known = await sendPiece(upload);
    } catch (e) {
      if (e instanceof ApiError && e.status === 401 && (await askForLogin())) continue;
      if (!isTransient(e)) throw e;
      update(upload, { state: "interrupted", sent: upload.job.received, rate: undefined, error: asError(e).message });
      await new Promise((resolve) => setTimeout(resolve, Math.min(5000, 500 * 2 ** failures++)));
    }
  }
}

/** sendPiece sends the next piece of the file, and tells whether it has arrived. If not, a smaller one may. */
async function sendPiece(upload: Upload) {
  const { received } = upload.job;
  const piece = upload.file.slice(received, received + pieces.size);
  try {
    upload.job = await send(upload, piece);
    pieces.arrived(piece.size);
    return true;
  } catch (e) {
    upload.measured = undefined;
    if (!(e instanceof ApiError && e.reason === proxyLimit)) pieces.failed(piece.size);
    else if (pieces.refused(piece.size)) return false;
    throw e;
  }
}

/** send sends a piece of the file. Unlike fetch, XMLHttpRequest reports its progress. */
function send(upload: Upload, piece: Blob) {
  const { job, cancelled } = upload;
  const query = new URLSearchParams({ id: job.id, offset: String(job.received) });
  return new Promise<Schema<"Job">>((resolve, reject) => {
    const request = new XMLHttpRequest();
    const abort = () => request.abort();
    let timer = setTimeout(abort, stall);
    upload.measured ??= { at: performance.now(), sent: job.received };
    request.upload.onprogress = ({ loaded }) => {
      clearTimeout(timer);
      timer = setTimeout(abort, stall);
      const at = performance.now();
      const sent = job.received + loaded;
      let { rate, measured } = upload;
      if (measured && at - measured.at >= 500) {
        const latest = (1000 * (sent - measured.sent)) / (at - measured.at);
        rate = 0.8 * (rate ?? latest) + 0.2 * latest;
        measured = { at, sent };
      }
      update(upload, { sent, rate, measured });
    };
    request.onloadend = () => {
      clearTimeout(timer);
      cancelled.signal.removeEventListener("abort", abort);
      const { status, responseText } = request;
      if (status === 200) resolve(Promise.resolve(responseText).then(JSON.parse));
      else reject(status ? errorOf(status, responseText) : new ApiError("The connection to the node broke.", 0));
    };
    cancelled.signal.throwIfAborted();
    cancelled.signal.addEventListener("abort", abort);
    request.open("PUT", new URL(`api/v1/jobs/${job.film}/source?${query}`, document.baseURI));
    const headers = { ...authorization(), "Content-Type": "application/octet-stream" };
    for (const [name, value] of Object.entries(headers)) request.setRequestHeader(name, value);
    request.send(piece);
  });
}
