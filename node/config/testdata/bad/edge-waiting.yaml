origins: [http://o1]
cache:
  waiting: {all: 1000, per_object: 2000, memory: 1KiB}
  stale: {playlists: -1s, other_on_error: 1000h}
