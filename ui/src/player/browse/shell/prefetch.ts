import { useEffect, useState } from "preact/hooks";
import { usePrefetch } from "../../page/loading.ts";

/** Fetches the player's scripts once the viewer presses or points at anything. Until then the line is for Home's images. */
export function Prefetch() {
  const [stirred, setStirred] = useState(false);
  useEffect(() => {
    const stir = () => setStirred(true);
    const types = ["keydown", "pointerover"];
    for (const type of types) addEventListener(type, stir, { once: true });
    return () => {
      for (const type of types) removeEventListener(type, stir);
    };
  }, []);
  usePrefetch(stirred);
  return null;
}
