// What the import and the view of a source share.
import { useState } from "preact/hooks";
import { ApiError, EncodingField, Field, format, type Schema } from "../ui";

export type Source = Schema<"Source">;

/** maxList is what fits into a request in base64. */
const maxList = 23 << 20;

const base64 = (list: Blob) =>
  new Promise<string>((resolve, reject) => {
    const reader = new FileReader();
    reader.onload = () => resolve(String(reader.result).replace(/^[^,]*,?/, ""));
    reader.onerror = () => reject(reader.error);
    reader.readAsDataURL(list);
  });

const kinds = { file: "A file", url: "A URL", xtream: "An Xtream login", text: "Text that I paste" };

/** ListFields asks where a list is, for listOf. */
export function ListFields({ initial = "file" }: { initial?: string }) {
  const [kind, setKind] = useState(initial);
  return (
    <div class="columns">
      <Field label="The list is" name="kind" options={kinds} value={kind} onInput={setKind} />
      {kind === "file" && <Field label="M3U file" name="list" type="file" required />}
      {kind === "text" && <Field label="M3U text" name="list" rows={6} required placeholder="#EXTM3U" />}
      {kind === "url" && <Field label="URL" name="url" required hint="The origin fetches and refreshes it." />}
      {kind === "xtream" && (
        <>
          <Field label="Server" name="url" required placeholder="http://partner.example:8080" />
          <Field label="Username" name="username" required />
          <Field label="Password" name="password" type="password" autocomplete="new-password" required />
        </>
      )}
      {kind !== "text" && <EncodingField />}
    </div>
  );
}

export async function listOf(value: (name: string) => string, data: FormData): Promise<Schema<"ImportRequest">> {
  const given = data.get("list");
  const encoding = value("encoding") || undefined;
  if (given === null) return { url: value("url"), username: value("username"), password: value("password"), encoding };
  const list = new Blob([given]);
  const refusal = (error: string) => new ApiError(error, 400, "bad_request", [{ field: "list", error }]);
  if (!list.size) throw refusal("It is empty.");
  if (list.size > maxList)
    throw refusal("It has more than 23 MiB. Give its URL, or use the command weir channel import.");
  return { list: await base64(list), from: given instanceof File ? given.name : undefined, encoding };
}

export const ForceField = () => (
  <Field label="Take it even if it has lost most of its channels, or is ambiguous" name="force" type="checkbox" />
);

export const countOf = (result: Schema<"Import">, kind: string) =>
  result.entries.filter((e) => e.result === kind).length;

export const refreshed = (s: Source) => (s.every ? `every ${format.duration(s.every)}` : "on request");

export const origin = (s: Source) => [kinds[s.kind], s.from].filter(Boolean).join(": ");

export function Dropped({
  all,
  title = "What weir does not keep of the list",
}: {
  all?: Schema<"Dropped">[];
  title?: string;
}) {
  if (!all?.length) return null;
  return (
    <details open={all.length < 4}>
      <summary>{title}</summary>
      <ul class="lines">
        {all.map((d) => (
          <li key={d.what}>
            {format.capital(d.what)}: {format.plural(d.entries, "entry", "entries")}, such as {d.example}
          </li>
        ))}
      </ul>
    </details>
  );
}
