// Finds the APIs that scripts use and the oldest browsers lack. esbuild has already lowered or refused newer syntax.

import { relative } from "node:path";
import * as ts from "typescript7/ast";
import { API } from "typescript7/sync";
import { api, children, css, descendants, lacking, owners } from "./mdn.js";
import { crashingSelectors } from "./styles.js";

function visit(node, each) {
  each(node);
  node.forEachChild((child) => visit(child, each));
}

const member = (owner, name) => owners[owner]?.[name] ?? owners[owner]?.[`${name}_static`];
const global = (name) => owners[name] ?? api.Window[name];

/** Returns findings, {name, browsers, where}, in TypeScript files and all that they import. Types identify each API. */
export function inSources(files) {
  using compiler = new API();
  const { options } = compiler.parseConfigFile(`${import.meta.dirname}/../tsconfig.json`);
  const program = compiler.createProgram(files, options);
  const { checker } = program.getProject();
  const isBuiltIn = (symbol) =>
    symbol?.declarations.some(({ path }) => program.getSourceFileMetadataByPath(path).isDefaultLibrary);
  const parents = (type) => type.getTypes() ?? (type.isTypeReference() ? type.getTarget() : type).getBaseTypes() ?? [];
  const lineage = (type) => [type.getSymbol()?.name, ...parents(type).flatMap(lineage)];

  /** Returns the name and the feature that an identifier refers to. */
  function resolve(node) {
    const symbol = checker.getSymbolAtLocation(node);
    if (!isBuiltIn(symbol)) return [];
    const { parent, text } = node;
    if (!ts.isPropertyAccessExpression(parent) || parent.name !== node) return [text, global(text)];
    const receiver = checker.getApparentType(checker.getTypeAtLocation(parent.expression));
    const names = [
      ...lineage(receiver),
      symbol.declarations[0].resolve().parent.name?.text,
      parent.expression.getText(),
    ];
    const owner = names
      .map((name) => name?.replace(/^Readonly|Constructor$|(?<=Iterator)Object$/, ""))
      .flatMap((name) => (/\d+Array$/.test(name) ? [name, "TypedArray"] : name))
      .find((name) => member(name, text));
    if (owner) return [`${owner}.${text}`, member(owner, text)];
    return names.includes("Window") ? [text, global(text)] : [];
  }

  /** Returns the names of the options that are written into the call of an identifier. */
  function optionsOf(node) {
    const callee = node.parent.name === node ? node.parent : node;
    const passed = callee.parent.expression === callee ? (callee.parent.arguments ?? []) : [];
    return passed.filter(ts.isObjectLiteralExpression).flatMap((object) => object.properties.map((p) => p.name?.text));
  }

  const findings = [];
  for (const path of program.getSourceFileNames().filter((path) => !/\.d\.[cm]?ts$/.test(path))) {
    const file = program.getSourceFile(path);
    visit(file, (node) => {
      if (!ts.isIdentifier(node) || ts.isPartOfTypeNode(node)) return;
      const use = (name, feature) => {
        const browsers = lacking(feature);
        if (!browsers) return;
        const { line } = file.getLineAndCharacterOfPosition(node.getStart());
        findings.push({ name, browsers, file: relative(".", file.fileName), where: `line ${line + 1}` });
      };
      const [name, feature] = resolve(node);
      if (!feature) return;
      use(name, feature);
      for (const option of optionsOf(node)) {
        use(`${name}({${option}})`, descendants(feature).find(([key]) => key.endsWith(`_${option}_parameter`))?.[1]);
      }
    });
  }
  return findings;
}

/** The members of the objects that libraries commonly handle, unless the oldest browsers have one of the same name. */
const newMembers = (() => {
  const common =
    /^(Array|String|Object|Promise|Map|Set|TypedArray|ArrayBuffer|Blob|Crypto|Document|Element|Node|ShadowRoot|Navigator|Response|URL|AbortSignal|HTML(|Media|Video|Dialog)Element)$/;
  const found = new Map(children(owners).flatMap(([name, owner]) => (common.test(name) ? children(owner) : [])));
  for (const [name, feature] of Object.values(owners).flatMap(children)) {
    if (!lacking(feature)) found.delete(name);
  }
  return found;
})();

/** Returns findings in a minified bundle, which has no types: globals, static members, calls and selectors, by name. */
export function inBundle(text) {
  using compiler = new API();
  const findings = new Map();
  visit(compiler.createSourceFile("bundle.js", text).sourceFile, (node) => {
    const use = (name, feature) => {
      const browsers = lacking(feature);
      if (browsers)
        findings.set(name, { name, browsers, where: text.slice(Math.max(0, node.end - 90), node.end + 30) });
    };
    if (ts.isStringLiteral(node) || ts.isTemplateLiteralToken(node)) {
      for (const [, name] of node.text.matchAll(/:([a-z-]+)[()]/g)) use(`:${name}`, css.selectors[name]);
    } else if (ts.isPropertyAccessExpression(node)) {
      const [owner, name] = [node.expression.text, node.name.text];
      if (/^(window|self|globalThis)$/.test(owner)) use(name, global(name));
      else if (member(owner, name)) use(`${owner}.${name}`, member(owner, name));
      else if (ts.isCallExpression(node.parent) && node.parent.expression === node)
        use(`.${name}()`, newMembers.get(name));
    } else if (ts.isIdentifier(node) && node.parent.expression === node && node.text.length > 3) {
      use(node.text, global(node.text)); // Shorter names are the minifier's.
    }
  });
  return [...findings.values(), ...crashingSelectors(text)];
}
