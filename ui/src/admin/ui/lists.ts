// A list in one line of text. As in CSV, an item that has a comma is in quotes.

export const listHint = 'Separate them with commas, and write one that has a comma in quotes, as in "Kids, Family".';

export const listText = (items: readonly unknown[]) =>
  items
    .map(String)
    .map((item) => (/^"|,/.test(item) ? `"${item.replaceAll('"', '""')}"` : item))
    .join(", ");

/** itemsIn is the inverse of listText. It drops empty items. */
export const itemsIn = (text: string) =>
  [...text.matchAll(/\s*"((?:[^"]|"")*)"\s*(?=,|$)|[^,]+/g)]
    .map(([plain, quoted]) => (quoted?.replaceAll('""', '"') ?? plain).trim())
    .filter(Boolean);

/** linesIn returns the items of a list that has one a line. */
export const linesIn = (text: string) => text.split("\n").flatMap((line) => line.trim() || []);
