// Judges a query of weir's for CloudFront. The arguments are that query, the resource that it has to open, and its
// expiry in seconds. Standard input has the private key. It prints the query of AWS's SDK, and fails unless weir's
// signature verifies.
import { createPublicKey, verify } from "node:crypto";
import { readFileSync } from "node:fs";
import { getSignedUrl } from "@aws-sdk/cloudfront-signer";

const [query, resource, expires] = process.argv.slice(2);
const privateKey = readFileSync(0, "utf8");
const ours = new URLSearchParams(query);

const decode = (text) => Buffer.from(text.replaceAll("-", "+").replaceAll("_", "=").replaceAll("~", "/"), "base64");
if (!verify("sha1", decode(ours.get("Policy")), createPublicKey(privateKey), decode(ours.get("Signature")))) {
  throw new Error("the signature does not verify");
}

const statement = { Resource: resource, Condition: { DateLessThan: { "AWS:EpochTime": Number(expires) } } };
const policy = JSON.stringify({ Statement: [statement] });
const url = getSignedUrl({ url: resource.replace("*", "1.m4s"), keyPairId: ours.get("Key-Pair-Id"), privateKey, policy });
console.log(url.split("?")[1]);
