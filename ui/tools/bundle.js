// Bundles the viewers' app for the oldest browsers: node tools/bundle.js DIRECTORY.
//
// main.js has what the first frame needs. Each file of src/player/scripts becomes a script of the same name, which
// scripts.ts loads later. Where such a script imports a module that main.js has, it gets main.js's instance. esbuild's
// own splitting would put shared modules into chunks, which cost a round trip and are named anew in each release.

import { readdirSync, readFileSync } from "node:fs";
import { parse, relative } from "node:path";
import { build } from "esbuild";
import { oldest } from "./browsers.js";
import { hlsInParts } from "./hls.js";

const main = "src/player/main.tsx";
const scripts = "src/player/scripts";

const lowered = {
  outdir: process.argv[2],
  target: Object.entries(oldest).map((browser) => browser.join("")),
  // esbuild cannot lower destructuring, and would refuse all of it for a rare fault of Safari 14.0.
  supported: { destructuring: true },
  logOverride: { "unsupported-regexp": "error", bigint: "error" },
  logLevel: "warning",
  charset: "utf8",
};
const minified = { ...lowered, minify: true, legalComments: "none" };
const bundled = { ...minified, bundle: true, loader: { ".woff2": "file" } };

/** Rewrites selectors of Media Chrome at which Chromium 79 throws or drops a rule. compat.js finds new ones. */
const olderSelectors = {
  name: "selectors",
  setup: (bundler) =>
    bundler.onLoad({ filter: /media-chrome.*\.js$/ }, ({ path }) => ({
      contents: readFileSync(path, "utf8")
        .replaceAll(":is(video,audio) > track", "track")
        .replaceAll(':is([role="menuitemradio"],[role="menuitemcheckbox"])', '[role="menuitemradio"]')
        .replaceAll(/:is\(\[\S+MEDIA_PREVIEW_IMAGE\}\], (\[\S+MEDIA_PREVIEW_TIME\}\])\)/g, "$1")
        .replaceAll('matches(":focus-visible")', 'matches(":focus")'),
    })),
};

const { metafile } = await build({ ...bundled, entryPoints: [main], format: "esm", write: false, metafile: true });

const shared = new Set();

// During an upgrade main.js and a script may come from two releases, so a module keeps its key when it moves.
const leftOutOfKeys = /^(node_modules|src\/player(\/(memory|page|playback|service|watch))?)\//;
const keyOf = (path) => JSON.stringify(path.replace(leftOutOfKeys, ""));

/** Replaces each module that main.js has by a reference to it, and notes it in `shared`. */
const borrow = {
  name: "borrow",
  setup(bundler) {
    bundler.onResolve({ filter: /./ }, async ({ path, kind, resolveDir, pluginData: nested }) => {
      if (nested) return undefined;
      const resolved = await bundler.resolve(path, { kind, resolveDir, pluginData: true });
      const file = relative(".", resolved.path);
      // With its own extension, a file might count as an ES module, which cannot assign its exports.
      return metafile.inputs[file] && { path: `${file}.cjs`, namespace: "main", pluginData: file };
    });
    bundler.onLoad({ filter: /./, namespace: "main" }, ({ pluginData: file }) => {
      if (file.endsWith(".css")) return { contents: "", loader: "css" };
      shared.add(file);
      return { contents: `module.exports = weirModules[${keyOf(file)}]${file.endsWith(".json") ? ".default" : ""}` };
    });
  },
};
for (const file of readdirSync(scripts)) {
  await build({
    ...bundled,
    entryPoints: [`${scripts}/${file}`],
    globalName: `weirParts[${JSON.stringify(parse(file).name)}]`,
    plugins: [hlsInParts, borrow, olderSelectors],
  });
}

const lent = [...shared].sort();
const contents = [
  'import "./src/player/page/polyfills.ts";',
  `import "./${main}";`,
  ...lent.map((file, i) => `import * as m${i} from "./${file}";`),
  `window.weirModules = {${lent.map((file, i) => `${keyOf(file)}: m${i}`)}};`,
].join("\n");
await build({ ...bundled, stdin: { contents, resolveDir: "." }, entryNames: "main", format: "esm" });

// The edge writes early.js into a title's page. start.js runs main.js there, also if a proxy's policy blocks early.js.
await build({ ...bundled, entryPoints: ["src/player/early.ts"] });
await build({ ...minified, stdin: { contents: 'import "./main.js"' }, entryNames: "start", format: "esm" });
// Sites that run hls.js themselves take this module.
await build({ ...lowered, entryPoints: ["src/decrypt.ts"], format: "esm" });
// The function keeps esbuild's helpers out of the global scope.
await build({
  ...minified,
  entryPoints: { shaka: "node_modules/shaka-player/dist/shaka-player.dash-es2021.js" },
  banner: { js: "(() => {" },
  footer: { js: "})();" },
});
