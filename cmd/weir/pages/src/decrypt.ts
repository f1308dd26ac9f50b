// The settings by which hls.js plays cbcs and cenc, on the viewers' pages and the operator's. It needs none for AES-128.

import type Hls from "hls.js";
import type { ErrorData, HlsConfig, PlaylistLoaderConstructor } from "hls.js";

const clearKey = "org.w3.clearkey";

const base64url = (bytes: Uint8Array | null) =>
  btoa(String.fromCharCode(...(bytes ?? [])))
    .replaceAll("+", "-")
    .replaceAll("/", "_")
    .replaceAll("=", "");

const json = (value: object) => new TextEncoder().encode(JSON.stringify(value)).buffer as ArrayBuffer;

/**
 * Returns settings for one instance of hls.js. `open` opens its request for one of weir's own keys, and `loader` loads
 * its playlists.
 */
export function decryption(
  engine: typeof Hls,
  open = (xhr: XMLHttpRequest, url: string) => xhr.open("GET", url),
  loader = engine.DefaultConfig.loader,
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
    licenseXhrSetup: (xhr, _, { keySystem, decryptdata }) => {
      if (keySystem === clearKey) open(xhr, decryptdata.uri);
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
