// Prints a script for tests, which takes from a browser all APIs that one of the oldest browsers lacks.

import { api, children, css, javascript, lacking } from "./mdn.js";

const newer = (parent) => children(parent).flatMap(([name, feature]) => (lacking(feature) ? name : []));

/** Runs in the browser. */
function remove(globals, members, selectors) {
  for (const [name, keys] of members) {
    const owner = name === "TypedArray" ? Object.getPrototypeOf(Int8Array) : window[name];
    for (const key of keys) {
      delete owner?.[key.replace(/_static$/, "")];
      delete owner?.prototype?.[key];
    }
  }
  for (const name of globals) delete window[name];
  const unknown = new RegExp(`:(${selectors.join("|")})(?![\\w-])`);
  for (const { prototype } of [Document, DocumentFragment, Element]) {
    for (const name of ["querySelector", "querySelectorAll", "matches", "closest"].filter((name) => prototype[name])) {
      const method = prototype[name];
      prototype[name] = function (selector) {
        if (unknown.test(selector)) throw new DOMException(`${selector} is not a valid selector`, "SyntaxError");
        return method.call(this, selector);
      };
    }
  }
}

const all = { ...api, ...javascript.builtins };
const members = children(all).map(([name, owner]) => [name, newer(owner)]);
console.log(
  `(${remove})(...${JSON.stringify([[...newer(all), ...newer(api.Window)], members, newer(css.selectors)])})`,
);
