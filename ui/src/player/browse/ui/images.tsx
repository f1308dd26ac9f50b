// Posters, logos and stills, and what stands in for those that are missing or broken.

import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { type Entry, imageURL, type Programme } from "../../service/api.ts";
import { programmeOf } from "../../texts/programmes.ts";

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

/** Returns a title's images that fill a wide frame, the best first. An episode's own image is a frame of it. */
function stillsOf(entry: Entry, programme = programmeOf(entry)) {
  if (entry.kind === "live") return [programme?.image, entry.backdrop];
  return entry.series ? [entry.image, entry.backdrop] : [entry.backdrop];
}

interface ArtProps {
  entry: Entry;
  /** That of a channel to show, instead of the one that is on. */
  programme?: Programme;
  wide?: boolean;
  children?: ComponentChildren;
}

/**
 * Shows a title's image upright or wide. A poster or a still fills that frame. A logo is shown whole, or in a corner
 * of its programme's image.
 */
export function Art({ entry, programme, wide, children }: ArtProps) {
  const [broken, setBroken] = useState<string[]>([]);
  const isChannel = entry.kind === "live" || "replay" in entry;
  const stills = wide ? stillsOf(entry, programme).map(imageURL) : [];
  const still = stills.find((url) => url && !broken.includes(url));
  const own = imageURL(wide ? (entry.image ?? entry.series_image) : (entry.series_image ?? entry.image));
  const look = `${isChannel ? "ident" : "poster"} ${wide ? "wide" : ""} ${still ? "with-still" : ""}`;
  return (
    <div class={`art ${look}`} style={tint(entry)}>
      {still && (
        <img
          class="still"
          loading="lazy"
          decoding="async"
          src={still}
          alt=""
          onError={() => setBroken([...broken.slice(-2), still])}
        />
      )}
      {(isChannel || !still) && (
        <Image src={own}>
          {!still && (
            <span class="lettering" aria-hidden="true" dir="auto" data-text={entry.series_title ?? entry.title} />
          )}
        </Image>
      )}
      {children}
    </div>
  );
}
