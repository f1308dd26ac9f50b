// Both values of each field in which two versions of a record differ.
import type { Schema } from "../ui";

export function Differences({ of, other }: { of: Schema<"Difference">[] | undefined; other: string }) {
  if (!of?.length) return <>added or edited</>;
  return (
    <>
      {of.map((d) => (
        <div key={d.field}>
          {d.field && `${d.field}: `}
          {d.now || "none"}
          <small>
            {other}: {d.other || "none"}
          </small>
        </div>
      ))}
    </>
  );
}
