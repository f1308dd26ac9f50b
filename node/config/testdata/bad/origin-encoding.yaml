channels:
  typo: {input: tset, ladder: 4k}
  bare: {input: "publish, slate", ladder: 1080}
  number: {input: 5}
  scheme: {input: "strt://host:9000"}
  port: {input: [publish, "srt://host"]}
  order: {input: [slate, test], ladder: [720p, 1000p: 3 MB/s]}
  codec: {input: test, codec: h265, start: "31.12.2026 20:00"}
