// Finds what a style sheet uses that the oldest browsers lack.

import { generate, parse, walk } from "css-tree";
import { css, descendants, lacking } from "./mdn.js";

// Some names occur twice, and the first is the function itself.
const functions = new Map([...descendants(css.types).reverse(), ...Object.entries(css.types)]);
const { length } = css.types;

function unit(name) {
  if (/^[dsl]v(h|w|min|max|i|b)$/.test(name)) return length.viewport_percentage_units_dynamic;
  return name.startsWith("cq") ? length.container_query_length_units : length[name];
}

/** Returns the last compound of each of a rule's selectors, which names the element that it styles. */
const subjects = (rule) =>
  generate(rule.prelude)
    .split(",")
    .map((selector) => selector.split(/[ >+~]/).at(-1));

/** Returns the value of a property in a rule, or "". */
function declared(rule, property) {
  const found = rule?.block.children.toArray().find((node) => node.property === property);
  return found ? generate(found.value) : "";
}

/** Returns findings for a pseudo-class after `::part()`. MDN's data allow that, but Chromium 79 and 80 crash at `:focus`. */
export const crashingSelectors = (text) =>
  [...text.matchAll(/::part\([^)]*\)(:[\w-]+)/gi)].map(([where, pseudoClass]) => ({
    name: `::part()${pseudoClass}`,
    browsers: "chrome 79, which may crash at it",
    where,
  }));

/** Returns findings: {name, browsers, where}. Within `@supports` it finds only what crashes. */
export function inStyles(text) {
  const sheet = parse(text, { parseCustomProperty: true });
  const flexible = new Set();
  walk(sheet, (node) => {
    if (node.type !== "Rule" || !declared(node, "display").includes("flex")) return;
    for (const subject of subjects(node)) flexible.add(subject);
  });
  const isFlex = (rule) => {
    const display = declared(rule, "display");
    return display ? display.includes("flex") : subjects(rule).some((name) => name[0] === "." && flexible.has(name));
  };

  const findings = crashingSelectors(generate(sheet));
  walk(sheet, function (node) {
    const { rule, declaration } = this;
    const use = (name, feature, prefixed) => {
      const browsers = lacking(feature, prefixed);
      if (browsers) findings.push({ name, browsers, where: rule ? generate(rule.prelude) : "" });
    };
    const { type, name, property } = node;
    if (type === "Atrule" && name === "supports") return walk.skip;
    // A browser ignores another's extension.
    if (/^-(webkit|moz)-/.test(name ?? property)) return walk.skip;
    if (type === "Atrule") use(`@${name}`, css["at-rules"][name]);
    if (type === "Feature") use(`@media (${name})`, css["at-rules"].media[name]);
    if (type.startsWith("Pseudo")) use(`:${name}`, css.selectors[name]);
    if (name === "not" && node.children?.first.children.size > 1) use(":not(a, b)", css.selectors.not.selector_list);
    if (type === "Function") use(`${name}()`, functions.get(name));
    if (type === "Dimension") use(node.unit, unit(node.unit));
    if (type === "Identifier" && declaration && !declared(rule, `-webkit-${declaration.property}`)) {
      use(`${declaration.property}: ${name}`, css.properties[declaration.property]?.[name]);
    }
    if (type !== "Declaration") return undefined;
    use(property, css.properties[property], !!declared(rule, `-webkit-${property}`));
    if (/^(row-|column-)?gap$/.test(property) && isFlex(rule)) use("gap with flex", css.properties.gap.flex_context);
    return undefined;
  });
  return findings;
}
