// Refuses what the viewers' app uses and the oldest browsers lack, unless tolerated.json says why that does no harm.

import { readdirSync, readFileSync } from "node:fs";
import { inBundle, inSources } from "./scripts.js";
import { inStyles } from "./styles.js";
import tolerated from "./tolerated.json" with { type: "json" };

const read = (file) => readFileSync(file, "utf8");
const filesIn = (directory) => readdirSync(directory).map((name) => `${directory}/${name}`);
const inBuilt = (extension, find) =>
  filesIn("dist/player")
    .filter((file) => file.endsWith(extension))
    .flatMap((file) => find(read(file)).map((finding) => ({ ...finding, file })));

const refused = [
  ...inSources(["src/player/main.tsx", "src/player/early.ts", ...filesIn("src/player/scripts")]),
  ...inBuilt(".js", inBundle),
  ...inBuilt(".css", inStyles),
].filter(({ file, name }) => !tolerated[file]?.[name] && !tolerated["*"][name]);

for (const { file, name, browsers, where } of refused) {
  console.error(`${file}: ${name} is missing in ${browsers}: ${where.replaceAll(/\s+/g, " ")}`);
}
if (refused.length > 0) {
  console.error("Use something older or @supports. If its absence does no harm, say why in tools/tolerated.json.");
  process.exitCode = 1;
}
