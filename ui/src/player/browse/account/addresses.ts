// Makes links of the operator's texts.

/** Returns a URL of the shop with its placeholders filled in, or nothing unless it is http or https. */
export function fillURL(template: string | undefined, values: { subscriber?: string; title?: string }) {
  if (!template || !/^https?:\/\//i.test(template)) return undefined;
  return template.replace(/{(subscriber|title)}/g, (_, name: keyof typeof values) =>
    encodeURIComponent(values[name] ?? ""),
  );
}

/** A URL or a mail address, without the punctuation that follows it in a sentence. */
const address = /((?:https?:\/\/|\bwww\.)[^\s<>"]*[^\s<>".,;:!?)\]'،]|[^\s<>"@:,;()[\]]+@[\wÀ-ɏ-]+(?:\.[\wÀ-ɏ-]+)+)/i;

/** Splits a text into its parts, of which the addresses have an href. */
export function splitAddresses(text: string): { text: string; href?: string }[] {
  return text
    .split(address)
    .map((part, i) => (i % 2 ? { text: part, href: hrefOf(part) } : { text: part }))
    .filter((part) => part.text);
}

function hrefOf(found: string): string {
  if (/^https?:\/\//i.test(found)) return found;
  if (/^www\./i.test(found) && !/^[^/]*@/.test(found)) return `https://${found}`;
  return `mailto:${found.split("@").map(encodeURIComponent).join("@")}`;
}
