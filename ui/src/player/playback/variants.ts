// Which variant a slow line starts with. early.ts has a copy.

/** Returns the lowest variant of a multivariant playlist: its bit rate, and the URLs of its own playlist and its audio's. */
export function lowestVariant(text: string, url: string) {
  const variants = [...text.matchAll(/^#EXT-X-STREAM-INF:(.*)\s+(\S+)/gm)].map(([, attributes = "", uri]) => ({
    bandwidth: Number(/(?:^|,)BANDWIDTH=(\d+)/.exec(attributes)?.[1]),
    group: /(?:^|,)AUDIO=("[^"]*")/.exec(attributes)?.[1],
    uri,
  }));
  const [lowest] = variants.sort((a, b) => a.bandwidth - b.bandwidth);
  const audios = (text.match(/^#EXT-X-MEDIA:.*TYPE=AUDIO.*/gm) ?? []).filter((tag) =>
    tag.includes(`GROUP-ID=${lowest?.group}`),
  );
  const audio = audios.find((tag) => tag.includes("DEFAULT=YES")) ?? audios[0];
  const uris = [lowest?.uri, /URI="([^"]*)"/.exec(audio ?? "")?.[1]].filter((uri) => uri !== undefined);
  // A URI with a variable is left to the engine.
  const playlists = uris.some((uri) => uri.includes("{$")) ? [] : uris.map((uri) => new URL(uri, url).href);
  return { bitrate: lowest?.bandwidth ?? 0, playlists };
}
