# weir and FFmpeg in one image: docker build -t weir .
#
# BASE is what it runs on. FFmpeg is installed unless BASE has it already, so
# that an image of your own (another FFmpeg, no package mirror) will do.
# With --target local the binary is bin/weir as `make build` left it.
ARG BASE=debian:bookworm-slim

FROM ${BASE} AS base
# The drivers of graphics cards, which Debian only recommends. They are installed with FFmpeg.
ARG DRIVERS=va-driver-all
RUN command -v ffmpeg >/dev/null || { \
	apt-get update && \
	apt-get install -y --no-install-recommends ffmpeg ca-certificates ${DRIVERS} && \
	rm -rf /var/lib/apt/lists/*; }
RUN case "$(ffmpeg -hide_banner -h full 2>/dev/null)" in *-fps_mode*) ;; *) \
	echo "The FFmpeg of BASE is too old: weir needs 5.1 or later." >&2; exit 1 ;; esac
# A package may have left an ID here, which all containers of the image would share. weir encrypts with it.
RUN : >/etc/machine-id
# Where a volume is mounted: the state of weir serve, or an origin's store.dir. An empty
# volume takes its mode over, so that any user that weir runs as may write there.
RUN mkdir -p -m 1777 /var/lib/weir
WORKDIR /
USER 65532:65532
# Viewers, peers and gossip of an edge; viewers, ingest, peer and fleet of an origin; admin of both.
EXPOSE 8080 8081 8082 8083 8084 8090 8091 7946 7946/udp 9180 9190
# RTMP and SRT of weir serve.
EXPOSE 1935 9710/udp
ENTRYPOINT ["weir"]

FROM base AS local
COPY bin/weir /usr/local/bin/weir

FROM node:26-bookworm-slim AS pages
WORKDIR /src
COPY internal/protocol/api/openapi.json internal/protocol/api/
COPY ui ui
RUN ui/build

FROM golang:1.27-bookworm AS build
WORKDIR /src
COPY go.mod go.sum ./
RUN go mod download
COPY . .
COPY --from=pages /src/ui/dist ui/dist
# The tag follows Go's minor releases, which may change the code that tls.shortcuts relies on.
RUN CGO_ENABLED=0 go test -vet=off -run TestShortcutsRunOnlyOnReviewedCode ./internal/transport/wire/eventloop
ARG VERSION
RUN CGO_ENABLED=0 go build -trimpath -pgo=cmd/weir/hits.pprof -ldflags "-s -w -X main.version=${VERSION:-$(deploy/package/version)}" -o /weir ./cmd/weir

FROM base
COPY --from=build /weir /usr/local/bin/weir
