# weir: what to type. `make` alone prints this list; CONTRIBUTING.md and docs/internals/testing.md say what each is for.

SHELL       := bash
.SHELLFLAGS := -euo pipefail -c
.DEFAULT_GOAL := help

VERSION  ?= $(shell deploy/package/version)
FUZZTIME ?= 10s
N        ?= 2000
SEED     ?= 0
SOAK     ?= 10m
COUNT    ?= 10
ARGS     ?=
RUN       =
FFMPEGS  ?= 7.1 newest
PREFIX   ?= /usr/local
export PATH := $(PATH):$(CURDIR)/bin/debian/usr/bin:$(CURDIR)/bin/debian/usr/sbin:/usr/sbin
# weir has no C in it. With one setting all builds, tests and checks share Go's cache.
export CGO_ENABLED = 0
# Building is most of a cold test run. It takes a quarter less if the compiler and the linker collect garbage only
# near a limit, and write no data for debuggers, which go test and these targets strip anyway.
ifeq ($(MAKELEVEL),0)
export GOFLAGS := '-toolexec=env GOGC=off GOMEMLIMIT=768MiB' -gcflags=all=-dwarf=false $(shell go env GOFLAGS 2>/dev/null)
endif
# These packages are large, and no cache hit passes through them. Without inlining they compile a quarter faster.
NOT_INLINED = weir/cmd/... weir/node/... weir/bench/... weir/encoder/... github.com/jackc/... github.com/minio/minio-go/...
test check lint race: GOFLAGS += $(foreach packages,$(NOT_INLINED),'-gcflags=$(packages)=-dwarf=false -l')
TIERS     = origin edge wire encoder node players app admin deploy docs kodi devices
tests     = go run ./bench/tier/run -run '$(value RUN)'
# With these variables a target checks less than by default, or another binary.
NARROWING = MAKEFLAGS ARGS AT_ONCE CHANNELS FFMPEGS FOR MEMORY QUERY REF RETURNS TRACES VIEWERS WEIR WEIR_DIST WEIR_TEST_BINARY WEIR_TEST_PAGES
tool      = go tool -modfile=.ci/tools/go.mod
submake   = $(MAKE) --no-print-directory
PKGS      = $$(go list ./... | grep -vE '/bench/(internal/fixture/chromium|load/(growth|lines)|tier/(devices|e2e|hosts|install|kodi|manual|sim|trial))$$')
GOFILES   = $$(find . -name '*.go' -not -path './.git/*' -not -path './bin/*' -not -path '*/node_modules/*')

# An absolute path, which unlike that of abspath may contain spaces.
from_here = $(if $(1),$(if $(filter /%,$(firstword $(1))),,$(CURDIR)/)$(1))

step = @printf '\n=== %s  %s\n' "$$(date +%H:%M:%S)" $(1)

.PHONY: $(shell sed -n 's/^\([a-z0-9-]*\):.*/\1/p' $(MAKEFILE_LIST))

help: ## print this list
	@awk -F ':.*## ' '/^[a-z0-9-]+:.*## / {printf "  make %-14s %s\n", $$1, $$2}' $(MAKEFILE_LIST)

## ---- run it ------------------------------------------------------------

demo: ## an origin, two edges and a live channel on this machine; installs FFmpeg (ARGS="--duration 30s")
	@.ci/deps demo || echo "the demo starts without them, and shows less" >&2
	@$(submake) quick
	@bin/quick/weir demo $(ARGS)

quick: pages ## bin/quick/weir: built without the profile, and so mostly from the packages that the tests have compiled
	go build -ldflags '-s -w -X main.version=$(VERSION)' -o bin/quick/weir ./cmd/weir

build: pages ## bin/weir as the packages have it: one static binary, optimised by a profile
	go build -trimpath -pgo=cmd/weir/hits.pprof -ldflags '-s -w -X main.version=$(VERSION)' -o bin/weir ./cmd/weir

pages: ## bundle the operator's page and the player; without npm the binary has neither
	@ui/build

compose-keys: quick ## keys for docker-compose.yml, into deploy/compose/keys (never committed)
	@deploy/compose/keygen bin/quick/weir deploy/compose/keys

compose: compose-keys ## the same as containers, with three edges, Prometheus and Grafana
	@export WEIR_USER=$$(id -u):$$(id -g); [ "$$WEIR_USER" != 0:0 ] || unset WEIR_USER; \
	if docker compose version >/dev/null 2>&1; then exec docker compose up --build --remove-orphans; else exec docker-compose up --build --remove-orphans; fi

## ---- install it --------------------------------------------------------

package: pages ## dist/: .deb, .rpm and .tar.gz, and their checksums, for this machine (ARCHS="amd64 arm64", VERSION=1.2.0)
	@deploy/package/build

install: ## the same files without a package (PREFIX=/usr/local, DESTDIR=); under sudo, make build comes first
	@if [ -z "$${SUDO_USER:-}" ] && command -v go >/dev/null; then $(MAKE) --no-print-directory build; \
	elif [ -x bin/weir ]; then echo "installing bin/weir as it was built: $$(bin/weir version)"; \
	else echo "bin/weir is missing: run make build first, as yourself and with Go" >&2; exit 1; fi
	@dir=$$(mktemp -d); trap 'rm -r "$$dir"' EXIT; deploy/package/tree "$$dir" bin/weir; PREFIX='$(PREFIX)' DESTDIR='$(DESTDIR)' sh "$$dir/install"

uninstall: ## remove what make install installed, except configs and recordings
	@PREFIX='$(PREFIX)' DESTDIR='$(DESTDIR)' deploy/package/install --remove

## ---- test it -----------------------------------------------------------

test: ## the short tests of every package and the smoke tests; installs FFmpeg and Chromium (RUN=regexp)
	@$(submake) -j2 deps precompile TOOLS=test
	@$(tests) short

check: lint ## gofmt, vet, staticcheck, the pages, scripts, Prometheus files and the lint rules
	$(call step,"lint rules")
	@go test -vet=off ./internal/lint/...

race: ## the short tests of the concurrent packages under the race detector
	@.ci/deps race
	@$(tests) race

test-origin: ## tier: ingest, storage, crashes, the pair, older stores
test-edge: ## tier: caching, tokens, the cluster, other CDNs
test-wire: ## tier: HTTP, TLS, slow and hostile clients
test-encoder: ## tier: FFmpeg, RTMP, SRT, transcoding
test-node: ## tier: whole nodes, their services, the API and the commands
test-players: ## tier: hls.js, Shaka, dash.js, Chromium, Firefox, WebKit, mpv
test-app: ## tier: the viewers' app and its player
test-admin: ## tier: the operator's page
test-deploy: ## tier: packages, systemd, compose, Kubernetes, dashboards; as root
test-docs: ## tier: the code in the manual
test-kodi: ## tier: Kodi as a subscriber's IPTV app
test-devices: ## tier: VLC, mpv, FFmpeg, GStreamer, Kodi and the players of browsers, by their video and audio
$(TIERS:%=test-%):
	@$(submake) tiers TIERS=$(@:test-%=%)

test-ffmpeg: ## tier: the tests that start FFmpeg, with other releases of it; needs micromamba (FFMPEGS="7.1 newest")
	@list=$$(.ci/ffmpeg $(FFMPEGS)); $(submake) deps TOOLS=ffmpeg; IFS=$$'\n'; $(tests) ffmpeg $$list

test-schema: need-schema ## validate every kind of MPD against the standard's schema (DASH_SCHEMA=FILE)
	@$(submake) deps TOOLS="players schema"
	@export WEIR_DASH_SCHEMA="$(abspath $(DASH_SCHEMA))"; \
	go test -count=1 ./bench/tier ./origin/internal/output/mpd ./origin/internal/output/playback ./origin/playout && \
	go test -count=1 -timeout 20m -run 'DASH|TheSamePeriods|PlayersWatchLive' ./origin/internal/redundancy/pair ./bench/tier/e2e

test-all: ## every test once, and the linters, with one table; as root (RUN=regexp repeats parts or tests)
	@$(submake) deps TOOLS="$(TIERS) check"
	@$(tests) all

timing: ## the figures that depend on the machine, beside those of the last release; on an idle machine
	@$(submake) deps
	@$(tests) timing

release: need-root need-schema ## all that a release needs, in one run with one table (DASH_SCHEMA=FILE; RUN=regexp repeats parts or tests)
	@$(submake) deps TOOLS="$(TIERS) check schema"
	@echo "version $(VERSION)"
	@unset $(NARROWING); WEIR_DASH_SCHEMA='$(call from_here,$(DASH_SCHEMA))' $(tests) release

periodic: need-root ## the checks that take hours and seldom find a fault: long tests raced, other FFmpegs, timing, stalls, scale (RUN=regexp)
	@$(submake) deps
	@unset $(NARROWING); $(tests) periodic

need-root:
	@[ "$$(id -u)" = 0 ] || { echo "This target needs root, for the tests of packages and networks." >&2; exit 1; }

need-schema:
	@[ -f "$(DASH_SCHEMA)" ] || { echo "Set DASH_SCHEMA to a copy of DASH-MPD.xsd from MPEG's repository DASHSchema." >&2; exit 1; }

vulncheck: ## known vulnerabilities in the code that weir calls; needs the internet
	@$(tool) govulncheck ./cmd/weir

deps: ## install the tools of all tiers (Debian, Ubuntu), or say what to install
	$(call step,"what the tests need")
	@.ci/deps $(or $(TOOLS),$(TIERS))

# Go compiles while apt installs. The tests report whatever fails here.
precompile:
	@go build ./node/config ./edge/... ./origin/... ./encoder/... ./internal/... ./bench/fixture/... ./bench/internal/... ./bench/tier/run >/dev/null 2>&1 || true

tiers:
	@$(submake) deps
	@$(submake) -j2 run-tiers ahead

run-tiers:
	@$(tests) tiers $(TIERS)

# The first tests mostly wait. Meanwhile this builds, at the lowest priority, what later ones need.
ahead:
	@nice -n 19 .ci/ahead $(TIERS)

last-release:
	@go run ./bench/tier/oldweir

lint: fmt-check
	$(call step,"go vet")
	@go vet ./...
	@go vet -C bench/tier/kubernetes ./...
	$(call step,"staticcheck")
	@staticcheck=$$($(tool) -n staticcheck); export GOGC=400; "$$staticcheck" ./...; cd bench/tier/kubernetes; "$$staticcheck" ./...
	$(call step,"scripts and Prometheus files")
	@.ci/deps check
	@.ci/files
	$(call step,"the pages' types and lint")
	@npm run --silent --prefix ui check

fmt: ## gofmt -w
	@gofmt -s -w $(GOFILES)

fmt-check:
	$(call step,"gofmt")
	@out=$$(gofmt -s -l $(GOFILES)); if [ -n "$$out" ]; then echo "not formatted (make fmt):"; echo "$$out"; exit 1; fi

## ---- try it for longer -------------------------------------------------

package-check: ## both architectures built twice, compared, and inspected by lintian and rpm
	@ARCHS="amd64 arm64" go test -count=1 -v -timeout 40m -run 'BuiltTwice|Lintian|RPMHas' ./bench/tier/install

seeds: ## the property tests and a node's torture test, with random seeds (FOR=1m)
	@RAPID_SEED=0 go test -count=1 ./cache ./origin/catalog/internal/guide
	@go test -count=1 -run TestNothingConfirmed ./origin/film -seed $$(date +%s) -seeds 200
	@go test -count=1 -timeout 24h -run TestTorture ./node -torture-seed 0 -torture $(or $(FOR),1m)

chaos: ## an origin killed over and over while viewers watch (N=2000, SEED=7)
	@go test -count=1 -v -timeout 24h -run TestViewersSurvive ./bench/tier/trial -kills $(N) -seed $(SEED)

redundancy: pages ## a pair of origins suffers faults in random order while real players watch (FOR=2m, SEED=7; SKEW=7m: one clock is ahead)
	@go test -count=1 -v -timeout 24h -parallel 3 -run TestPair ./bench/tier/trial -faults $(or $(FOR),2m) -seed $(SEED) -skew $(or $(SKEW),0)

outage: ## the S3 server killed under 20 live channels (FOR=10m)
	@go test -count=1 -v -timeout 24h -run TestTheArchive ./bench/tier/trial -outage $(or $(FOR),10m)

upgrade: ## the last release is upgraded to this tree: alone, as a pair, a fleet and a service (ARGS=-specimen keeps what it stores)
	@go test -count=1 -vet=off -v -timeout 1h -parallel 4 -run AnOlderWeir ./bench/tier/trial $(ARGS)

soak: ## an origin with channels that restart and disks that fill, for SOAK (10m): goroutines, memory, descriptors must stay flat
	@go test -count=1 -v -timeout 24h -run TestSoak ./bench/tier/trial -soak $(SOAK)

evening: $(if $(WEIR),,quick) ## weir serve with no config, real bit rates and subscribers; on an idle machine (FOR=3m CHANNELS=60 VIEWERS=120 WEIR=FILE MEMORY=half)
	@go test -count=1 -v -timeout 24h -run TestAnEvening ./bench/load/evening -weir $(abspath $(or $(WEIR),bin/quick/weir)) \
		$(FOR:%=-for %) $(CHANNELS:%=-channels %) $(VIEWERS:%=-viewers %) $(MEMORY:%=-memory %)

surge: ## a match at three joined machines with limited uplinks, with real players; on an idle machine (ARGS=-hidden-limit)
	@$(submake) deps TOOLS="edge devices"
	@go test -count=1 -v -timeout 30m -run '^$$' -bench Surge -benchtime 1x ./bench/tier/hosts $(ARGS)

damage: ## a ladder gets a damaged feed by UDP, and each flash and its beep must stay within 40 ms (FOR=10m)
	@go test -count=1 -v -timeout 24h -run DamagedFeed ./bench/tier/e2e -damage $(or $(FOR),10m)

ten-hours: ## a video of ten hours is transcoded
	@go test -count=1 ./encoder/transcode -run TenHours -ten-hours -timeout 30m

scale: ## a match with a million subscribers on 311 edges, simulated; writes bin/scale.html, and fails when a threshold is missed (ARGS="-viewers 100000 -gbit 10")
	@mkdir -p bin; go test -count=1 -v -timeout 24h -run 'TestScale$$' ./bench/tier/sim/scale -report $(CURDIR)/bin/scale.html -plot $(CURDIR)/bin/scale.svg $(ARGS)

scale-check: ## one scenario in that simulation and with real processes, and the model's error; on an idle machine
	@go test -count=1 -v -run TheModel ./bench/tier/sim/scale -check $(ARGS)

bench-ingest: ## fifty channels of four renditions at 8 Mbit/s into one origin, and how soon they are published (FOR=30s)
	@go test -count=1 -v -timeout 1h -run '^$$' -bench Ingest -benchtime 1x ./bench/tier/trial -for $(or $(FOR),30s)

fleet: ## three origins on PostgreSQL: one is killed with its third of CHANNELS=300; then the database is dead (FOR=1m)
	@go test -count=1 -v -timeout 3h -parallel 1 -run 'ChannelsOfAKilledOrigin|DependOnTheDatabase' ./bench/tier/trial -channels $(or $(CHANNELS),300) -database-away $(or $(FOR),1m)

bench-pair: ## the same load into a lone origin and into a pair, in turns: what replication costs (FOR=20s)
	@go test -count=1 -v -timeout 1h -run '^$$' -bench Pair -benchtime 3x ./bench/tier/trial -for $(or $(FOR),20s)

bench-lines: $(if $(WEIR),pages,quick) ## stalls, latency and first frames in Chromium over connections that vary; on an idle machine (TRACES=FOLDER VIEWERS=weir,plain6 FOR=120 AT_ONCE=4)
	@WEIR_TEST_BINARY='$(abspath $(or $(WEIR),bin/quick/weir))' go test -C bench/load/lines -count=1 -timeout 24h -run TestViewersOnLines \
		-out '$(call from_here,$(or $(OUT),bin/lines))' -traces '$(call from_here,$(TRACES))' -viewers '$(VIEWERS)' -query '$(QUERY)' \
		$(FOR:%=-for %) $(AT_ONCE:%=-at-once %) $(RETURNS:%=-returns %)

bench-chromium: pages ## how often Chromium's own player and hls.js fail at discontinuities, by how audio and video are packaged (45 minutes; BENCH=Held)
	@go test -count=1 -timeout 1h -run '^$$' -bench '$(or $(BENCH),.)' -benchtime 1x ./bench/internal/fixture/chromium

bench-peers: build ## weir beside H2O, nginx, Varnish and Traffic Server on this machine, HTTPS first (ARGS=-quick)
	@.ci/deps bench
	@go run ./bench/load/peers $(ARGS)

profile: build ## cmd/weir/hits.pprof anew: the profile of cache hits by which make build optimises
	@.ci/deps bench
	@dir=$$(mktemp -d); trap 'rm -r $$dir' EXIT; go run ./bench/load/peers -quick -rounds 1 -peers h2o -profile $$dir >/dev/null; \
	go tool pprof -proto bin/weir $$dir/*.pprof > $$dir/all; mv $$dir/all cmd/weir/hits.pprof

bench-growth: build ## what weir costs for ten and a hundred times as many channels, viewers, hours, keys (ARGS="-weir old=FILE,new=bin/weir -tables dvr")
	@go run ./bench/load/growth $(ARGS)

bench-arrivals: build ## 10,000 players with tokens arrive at one edge within 10 s: start-up p99 must stay under 2 s, without a stall
	@go run ./bench/load/growth -tables arrivals $(ARGS)

bench: ## Go benchmarks with allocations (PKG=./edge BENCH=Hit)
	@go test -run '^$$' -bench '$(or $(BENCH),.)' -benchmem $(or $(PKG),$(PKGS))

bench-compare: ## benchmarks of another version and of this tree in turns, by benchstat (REF=1.0.0 PKG=./edge BENCH=Hit COUNT=10)
	@REF='$(REF)' PKG='$(PKG)' BENCH='$(BENCH)' COUNT='$(COUNT)' ARGS='$(ARGS)' .ci/compare

fuzz: ## each fuzzer for FUZZTIME (10s)
	@for p in $(PKGS); do \
		for f in $$(go test -list '^Fuzz' $$p | grep '^Fuzz' || true); do \
			printf '\n=== %s  %s %s\n' "$$(date +%H:%M:%S)" "$$p" "$$f"; \
			go test -run '^$$' -fuzz "^$$f\$$" -fuzztime $(FUZZTIME) $$p; \
		done; \
	done

cover: ## coverage of the whole, as coverage/index.html
	@mkdir -p coverage
	@go test -coverpkg=./... -coverprofile=coverage/profile $(PKGS) ./bench/tier/sim/...
	@go tool cover -html=coverage/profile -o coverage/index.html
	@go tool cover -func=coverage/profile | tail -1

clean: ## what was built
	rm -rf bin dist coverage bench/tier/e2e/artefacts bench/tier/trial/artefacts
