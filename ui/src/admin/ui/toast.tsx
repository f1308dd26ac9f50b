import { signal } from "@preact/signals";
import { Note, type Tone } from "./layout";

const toasts = signal<{ id: number; text: string; tone: Tone }[]>([]);
let last = 0;

/** toast tells for some seconds what was done. */
export function toast(text: string, tone: Tone = "good") {
  const id = ++last;
  toasts.value = [...toasts.peek().slice(-2), { id, text, tone }];
  const remove = () => {
    toasts.value = toasts.peek().filter((t) => t.id !== id);
  };
  setTimeout(remove, (tone === "good" ? 5000 : 10_000) + 50 * text.length);
}

export function Toasts() {
  return (
    <div class="toasts" role="status">
      {toasts.value.map(({ id, text, tone }) => (
        <Note key={id} tone={tone}>
          {text}
        </Note>
      ))}
    </div>
  );
}
