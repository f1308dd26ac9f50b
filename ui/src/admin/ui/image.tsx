// Logos and posters. The page loads them from the node, also those that another host has.
import "./image.css";
import type { ComponentChildren } from "preact";
import { useContext, useEffect, useRef, useState } from "preact/hooks";
import { api, asError, authorization, body, errorOf } from "./api";
import { Field, Shown } from "./form";

const isURL = (image: string) => /^https?:\/\//i.test(image);

/** loadImage returns an image that the API names by a URL or a path. */
export async function loadImage(image: string, signal: AbortSignal) {
  if (/^\/(vod|live)\//.test(image)) {
    const response = await fetch(new URL(`page${image}`, document.baseURI), { headers: authorization(), signal });
    if (!response.ok) throw errorOf(response.status, await response.text());
    return response.blob();
  }
  const { type, data } = await body(api.GET("/api/v1/images", { params: { query: { image } }, signal }));
  return new Blob([Uint8Array.from(atob(data), (c) => c.charCodeAt(0))], { type });
}

/** Images load one after the other, so that slow hosts do not take the browser's few connections from the API. */
let queue: Promise<unknown> = Promise.resolve();

function useImage(image?: string) {
  const [state, setState] = useState<{ bitmap?: ImageBitmap; problem?: string }>({});
  useEffect(() => {
    setState({});
    if (!image) return;
    const gone = new AbortController();
    queue = queue
      .then(() => loadImage(image, gone.signal))
      .then((file) => createImageBitmap(file))
      .then(
        (bitmap) => gone.signal.aborted || setState({ bitmap }),
        (e) => gone.signal.aborted || setState({ problem: asError(e).message }),
      );
    return () => gone.abort();
  }, [image]);
  return state;
}

/** Canvas shows an image. An img element would send no token. */
function Canvas({ bitmap, ...rest }: { bitmap: ImageBitmap; class?: string }) {
  const ref = useRef<HTMLCanvasElement>(null);
  useEffect(() => {
    const context = ref.current?.getContext("2d");
    context?.reset();
    context?.drawImage(bitmap, 0, 0);
  }, [bitmap]);
  return <canvas {...rest} ref={ref} width={bitmap.width} height={bitmap.height} />;
}

/** Picture shows a small logo, or nothing if the node has none. */
export function Picture({ image }: { image?: string }) {
  const { bitmap } = useImage(image);
  return bitmap ? <Canvas class="small-image" bitmap={bitmap} /> : null;
}

/** store has the origin keep a file, or what is at a URL, and returns its path. */
async function store(from: File | string) {
  const headers = { "Content-Type": "application/octet-stream" };
  const request =
    typeof from === "string"
      ? api.POST("/api/v1/images/fetch", { body: { url: from } })
      : api.POST("/api/v1/images", { body: "", bodySerializer: () => from, headers });
  return (await body(request)).path;
}

type Props = {
  label: string;
  name?: string;
  hint?: ComponentChildren;
  /** What it starts with. */
  initial?: string;
  /** What it shows, where the view keeps the value and changes it in onChange. */
  value?: string;
  onChange?: (value: string) => void;
  disabled?: boolean;
  /** Only a path will do, so a URL is fetched when the operator leaves the field. */
  stored?: boolean;
};

/** ImageField takes the URL of an image, or uploads a file and then has its path. */
export function ImageField({ label, name = "image", hint, initial, value, onChange, disabled, stored }: Props) {
  const chooser = useRef<HTMLInputElement>(null);
  const edited = useContext(Shown)[name];
  const [typed, setTyped] = useState(initial ?? edited ?? "");
  const text = value ?? typed;
  const [saved] = useState(text);
  const [status, setStatus] = useState("");
  // The origin fetches a URL only once a listing has it.
  const { bitmap, problem } = useImage(text === saved || text.startsWith("/") ? text : undefined);
  const change = (next: string) => {
    setStatus("");
    setTyped(next);
    onChange?.(next);
  };
  const keep = (from: File | string) => {
    setStatus("Storing the image…");
    store(from).then(change, (e) => setStatus(asError(e).message));
  };
  return (
    <div class="image-field" onFocusOut={() => stored && !status && isURL(text.trim()) && keep(text.trim())}>
      <Field
        label={label}
        name={name}
        value={text}
        onInput={change}
        disabled={disabled}
        hint={hint ?? "Paste a URL, or upload a PNG, JPEG, WebP or GIF image."}
      />
      <div class="row">
        {bitmap && <Canvas bitmap={bitmap} />}
        <input
          ref={chooser}
          type="file"
          accept="image/png,image/jpeg,image/webp,image/gif"
          hidden
          onChange={({ currentTarget: input }) => {
            if (input.files?.[0]) keep(input.files[0]);
            input.value = "";
          }}
        />
        <button type="button" disabled={disabled} onClick={() => chooser.current?.click()}>
          Choose an image…
        </button>
        {text && (
          <button type="button" class="quiet" disabled={disabled} onClick={() => change("")}>
            No image
          </button>
        )}
      </div>
      <small aria-live="polite">{status || problem}</small>
    </div>
  );
}
