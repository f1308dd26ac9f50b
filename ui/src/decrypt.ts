// The settings by which hls.js plays cbcs and cenc, on the viewers' pages and the operator's. It needs none for AES-128.

import type Hls from "hls.js";
import type { ErrorData, HlsConfig, PlaylistLoaderConstructor } from "hls.js";

export const clearKey = "org.w3.clearkey";

const base64url = (bytes: Uint8Array | null) =>
  btoa(String.fromCharCode(...(bytes ?? [])))
    .replace(/\+/g, "-")
    .replace(/\//g, "_")
    .replace(/=/g, "");

const json = (value: object) => new TextEncoder().encode(JSON.stringify(value)).buffer as ArrayBuffer;

/** What a viewer shows to a vendor's licence server. */
export interface Credential {
  headers?: Record<string, string>;
  query?: Record<string, string>;
}

/**
 * Returns the credential in the fragment of a link, which browsers send to no server. It has parameters such as
 * `licence_header.Authorization` and `licence_query.token`.
 */
export function linkedCredential(fragment = location.hash): Credential {
  const all = [...new URLSearchParams(fragment.slice(1))];
  const below = (prefix: string) =>
    Object.fromEntries(
      all.flatMap(([name, value]) => (name.startsWith(prefix) ? [[name.slice(prefix.length), value]] : [])),
    );
  return { headers: below("licence_header."), query: below("licence_query.") };
}

/** Returns a licence server's URL with the query of a credential. Its own query stays as it is spelt. */
export function withQuery(url: string, { query }: Credential): string {
  const more = new URLSearchParams(query).toString().replace(/\+/g, "%20");
  return more ? url + (url.includes("?") ? "&" : "?") + more : url;
}

/**
 * Returns settings for one instance of hls.js. `open` opens its request for one of weir's own keys, and `loader` loads
 * its playlists. `credential` is called for each request to a vendor's licence server, so that it can be renewed.
 */
export function decryption(
  engine: typeof Hls,
  open = (xhr: XMLHttpRequest, url: string) => xhr.open("GET", url),
  loader = engine.DefaultConfig.loader,
  credential: () => Credential = linkedCredential,
): Partial<HlsConfig> {
  const drmSystems: Record<string, object> = {};

  /** Notes a playlist's key systems. hls.js would take the key of an `identity` tag for MPEG-TS, and never start. */
  const read = (playlist: string) => {
    for (const [, kind, system = "", url] of playlist.matchAll(
      /DATA-ID="weir\.(licence|certificate)\.(.+?)",VALUE="(.+?)"/g,
    )) {
      drmSystems[system] = { ...drmSystems[system], [kind === "licence" ? "licenseUrl" : "serverCertificateUrl"]: url };
    }
    return playlist.replace(/^#EXT-X-KEY:METHOD=SAMPLE-AES.*/gm, (tag) => {
      const id = /URI="[^"]*weir-(\w{32})\.key/.exec(tag)?.[1];
      if (!id) return tag;
      drmSystems[clearKey] ??= {
        licenseUrl: "the tag's URI",
        generateRequest: (_type: string, _data: unknown, { decryptdata }: { decryptdata: { keyId: Uint8Array } }) => ({
          initDataType: "keyids",
          initData: json({ kids: [base64url(decryptdata.keyId)] }),
        }),
      };
      return tag.replace('"identity"', `"${clearKey}",KEYID=0x${id}`);
    });
  };

  class Reader extends loader {
    load(...[context, config, callbacks]: Parameters<InstanceType<HlsConfig["loader"]>["load"]>) {
      super.load(context, config, {
        ...callbacks,
        onSuccess: (response, ...rest) => callbacks.onSuccess({ ...response, data: read(`${response.data}`) }, ...rest),
      });
    }
  }

  return {
    emeEnabled: true,
    drmSystems,
    pLoader: Reader as PlaylistLoaderConstructor,
    licenseXhrSetup: (xhr, url, { keySystem, decryptdata }) => {
      if (keySystem === clearKey) return open(xhr, decryptdata.uri);
      const shown = credential();
      xhr.open("POST", withQuery(url, shown));
      for (const [name, value] of Object.entries(shown.headers ?? {})) xhr.setRequestHeader(name, value);
    },
    licenseResponseCallback: ({ response }, _, { keySystem, decryptdata }) =>
      keySystem === clearKey
        ? json({ keys: [{ kty: "oct", kid: base64url(decryptdata.keyId), k: base64url(new Uint8Array(response)) }] })
        : response,
  };
}

/** Why an encrypted stream does not play. Browsers decrypt only on secure pages. */
export type Locked = "insecure" | "undecryptable" | "unlicensed";

export const cannotDecrypt = (): Locked => (isSecureContext ? "undecryptable" : "insecure");

/** Returns what an error of hls.js says about decryption, if anything. */
export function lockOf({ details, error }: ErrorData): Locked | undefined {
  const cause = (error as { data?: ErrorData } | undefined)?.data?.details ?? details;
  if (/^keySystemNo(Access|ConfiguredLicense)/.test(cause)) return cannotDecrypt();
  return cause.startsWith("keySystem") ? "unlicensed" : undefined;
}
