// Checks weir's signatures for nginx-signed.conf. It needs no change, and runs in njs 0.7.9.
import crypto from "crypto";

// Servers differ in how they read these, so such a path could lead out of its prefix.
const ambiguous = /\/\.\.?(\/|$)|\/\/|[\\#]|%(2e|2f|5c)/i;

// signedPath returns the path as the viewer sent it if the token opens it, and otherwise "".
function signedPath(r) {
  const path = r.variables.request_uri.split("?")[0];
  const token = /^(([\w-]+)\.([\w-]+))\.([\w-]{43})$/.exec(r.variables.arg_token || "");
  if (!token || ambiguous.test(path)) return "";

  // An empty or short key, such as the placeholder, would let everybody sign.
  const keys = r.variables.weir_keys.split(" ").filter((key) => key.length >= 32);
  if (!keys.some((key) => equal(token[4], crypto.createHmac("sha256", key).update(token[1]).digest("base64url")))) {
    return "";
  }
  try {
    const claims = decode(token[3]);
    const current = typeof claims.exp === "number" && Date.now() < claims.exp * 1000;
    const opens = claims.path.some((prefix) => path.startsWith(prefix));
    return decode(token[2]).alg === "HS256" && current && opens ? path : "";
  } catch (_) {
    return "";
  }
}

// equal compares two texts of one length, in a time that does not depend on where they differ.
function equal(a, b) {
  let difference = 0;
  for (let i = 0; i < a.length; i++) difference |= a.charCodeAt(i) ^ b.charCodeAt(i);
  return difference === 0;
}

function decode(part) {
  return JSON.parse(Buffer.from(part, "base64url").toString());
}

export default { signedPath };
