// Posters and logos, and what stands in for those that are missing or broken.

import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { type Entry, imageURL } from "../../service/api.ts";

/** Returns a style that gives a title a colour of its own. */
export function tint({ name, series }: Entry) {
  const hash = [...(series ?? name)].reduce((sum, letter) => (sum * 31 + letter.charCodeAt(0)) % 3607, 0);
  return { "--hue": `${(hash * 47) % 360}` };
}

/** Shows an image that is decoration, or else its children. */
export function Image({ src, children }: { src?: string; children?: ComponentChildren }) {
  const [broken, setBroken] = useState<string>();
  if (!src || src === broken) return <>{children}</>;
  return <img loading="lazy" decoding="async" src={src} alt="" onError={() => setBroken(src)} />;
}

/** Shows a title's image upright or wide. A poster fills that frame, and a logo is shown whole. */
export function Art({ entry, wide, children }: { entry: Entry; wide?: boolean; children?: ComponentChildren }) {
  const path = wide ? (entry.image ?? entry.series_image) : (entry.series_image ?? entry.image);
  return (
    <div
      class={`art ${entry.kind === "live" || "replay" in entry ? "ident" : "poster"} ${wide ? "wide" : ""}`}
      style={tint(entry)}
    >
      <Image src={imageURL(path)}>
        <span class="lettering" aria-hidden="true" dir="auto" data-text={entry.series_title ?? entry.title} />
      </Image>
      {children}
    </div>
  );
}
