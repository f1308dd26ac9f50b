origins: [http://o1]
fetch: {head_timeout: 4s}
playlists: {read: never, hold: 3s, max_holds: 0, memory: 1KiB, prefetch: maybe}
