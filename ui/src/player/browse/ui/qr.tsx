import { useMemo } from "preact/hooks";
import { encode } from "uqr";

/** Screen readers skip it, so the same text has to stand beside it. */
export function QRCode({ text }: { text: string }) {
  const { data, size } = useMemo(() => encode(text, { border: 4 }), [text]);
  const modules = data.flatMap((row, y) => row.map((dark, x) => (dark ? `M${x} ${y}h1v1h-1z` : "")));
  return (
    <svg class="qr" viewBox={`0 0 ${size} ${size}`} shape-rendering="crispEdges" aria-hidden="true">
      <path d={modules.join("")} />
    </svg>
  );
}
