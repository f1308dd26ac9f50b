# weir: what to type. `make` alone prints this list; CONTRIBUTING.md says what each is for.

SHELL       := bash
.SHELLFLAGS := -euo pipefail -c
.DEFAULT_GOAL := help

VERSION  ?= $(shell git describe --tags --always --dirty 2>/dev/null || echo dev)
FUZZTIME ?= 10s
N        ?= 2000
SEED     ?= 0
SOAK     ?= 10m
COUNT    ?= 10
ARGS     ?=
PREFIX   ?= /usr/local
export PATH := $(PATH):$(CURDIR)/bin/debian/usr/bin:$(CURDIR)/bin/debian/usr/sbin:/usr/sbin
PKGS      = $$(go list ./... | grep -v -e '/bench/e2e$$' -e '/bench/hosts$$' -e '/bench/sim$$' -e '/bench/trial$$' -e '/bench/growth$$' \
	-e '/bench/install$$' -e '/bench/manual$$')
GOFILES   = $$(find . -name '*.go' -not -path './.git/*' -not -path './bin/*' -not -path '*/node_modules/*')

step = @printf '\n=== %s  %s\n' "$$(date +%H:%M:%S)" $(1)

.PHONY: help demo test test-all check build player deps node-tools fmt fmt-check vet unit plain race scenarios e2e h2spec hosts \
	crash chaos soak pair redundancy archive outage upgrade ten-hours bench-ingest bench-pair bench-chromium bench-peers profile bench-growth compose bench bench-compare fuzz cover compose-keys compose-check clean \
	package install uninstall installed package-check manual kubernetes warm ahead waiting

help: ## print this list
	@awk -F ':.*## ' '/^[a-z0-9-]+:.*## / {printf "  make %-14s %s\n", $$1, $$2}' $(MAKEFILE_LIST)

## ---- run it ------------------------------------------------------------

demo: build ## an origin, two edges and a live channel on this machine (ARGS="--duration 30s")
	@bin/weir demo $(ARGS)

build: player ## bin/weir: one static binary
	@mkdir -p bin
	CGO_ENABLED=0 go build -trimpath -pgo=cmd/weir/hits.pprof -ldflags '-s -w -X main.version=$(VERSION)' -o bin/weir ./cmd/weir

player: ## fetch hls.js and uPlot for the demo's and the operator's page; without npm they do without
	@.ci/player

compose-keys: build ## keys for docker-compose.yml, into deploy/compose/keys (never committed)
	@deploy/compose/keygen bin/weir deploy/compose/keys

compose: compose-keys ## the same as containers, with three edges, Prometheus and Grafana
	@export WEIR_USER=$$(id -u):$$(id -g); [ "$$WEIR_USER" != 0:0 ] || unset WEIR_USER; \
	if docker compose version >/dev/null 2>&1; then exec docker compose up --build --remove-orphans; else exec docker-compose up --build --remove-orphans; fi

## ---- install it --------------------------------------------------------

package: player ## dist/: .deb, .rpm and .tar.gz, and their checksums (ARCHS="amd64 arm64", VERSION=1.2.0)
	@deploy/package/build

install: ## the same files without a package (PREFIX=/usr/local, DESTDIR=); under sudo, make build comes first
	@if [ -z "$${SUDO_USER:-}" ] && command -v go >/dev/null; then $(MAKE) --no-print-directory build; \
	elif [ -x bin/weir ]; then echo "installing bin/weir as it was built: $$(bin/weir version)"; \
	else echo "bin/weir is missing: run make build first, as yourself and with Go" >&2; exit 1; fi
	@dir=$$(mktemp -d); trap 'rm -r "$$dir"' EXIT; deploy/package/tree "$$dir" bin/weir; PREFIX='$(PREFIX)' DESTDIR='$(DESTDIR)' sh "$$dir/install"

uninstall: ## remove what make install installed, except configs and recordings
	@PREFIX='$(PREFIX)' DESTDIR='$(DESTDIR)' deploy/package/install --remove

## ---- test it -----------------------------------------------------------

# check vets everything once, so the later stages need not.
test: export GOFLAGS = $(shell go env GOFLAGS) -vet=off
test: ## all that CI runs: installs what is missing, then checks and runs every package once
	@$(MAKE) --no-print-directory -j2 deps warm
	@$(MAKE) --no-print-directory player node-tools
	@$(MAKE) --no-print-directory check
	@$(MAKE) --no-print-directory unit
	$(call step,"all green")

test-all: test ## make test, and then the long stages
	@$(MAKE) --no-print-directory plain
	@$(MAKE) --no-print-directory -j2 race ahead
	@$(MAKE) --no-print-directory -j2 scenarios waiting
	@$(MAKE) --no-print-directory pair
	@$(MAKE) --no-print-directory e2e
	@$(MAKE) --no-print-directory installed
	@$(MAKE) --no-print-directory hosts
	@$(MAKE) --no-print-directory kubernetes
	$(call step,"all green")

check: fmt-check vet ## gofmt, vet, staticcheck, house rules, scripts, compose and Prometheus files
	$(call step,"staticcheck")
	@go tool staticcheck ./...
	$(call step,"house rules")
	@go test -count=1 ./internal/lint
	@$(MAKE) --no-print-directory compose-check

deps: ## install what the tests need (Debian, Ubuntu), or say what to install (macOS)
	$(call step,"what the tests need")
	@.ci/deps

# While apt installs, this fills Go's cache for check, which reports whatever fails here.
warm:
	@{ go vet ./... && go tool staticcheck -version; } >/dev/null 2>&1 || true

node-tools: ## npm packages that the end-to-end tests judge by
	@.ci/node-tools

fmt: ## gofmt -w
	@gofmt -s -w $(GOFILES)

fmt-check:
	$(call step,"gofmt")
	@out=$$(gofmt -s -l $(GOFILES)); if [ -n "$$out" ]; then echo "not formatted (make fmt):"; echo "$$out"; exit 1; fi

vet:
	$(call step,"go vet")
	@go vet ./...
	@go vet -tags portable ./internal/wire/...

unit: ## every package once, no race detector: quick
	@go test $(PKGS) ./bench/sim/...

# The house rules only read files, and check has run them.
race: ## every package under the race detector
	$(call step,"race tests")
	@GORACE=atexit_sleep_ms=0 go test -race -timeout 30m $$(printf '%s\n' $(PKGS) | grep -v '/internal/lint$$')

# The race tests wait much. Meanwhile this builds, at the lowest priority, what later stages need.
ahead:
	@nice -n 19 .ci/versitygw >/dev/null
	@nice -n 19 go test -C bench/kubernetes -run '^$$' ./... >/dev/null
	@if [ "$$(id -u)" = 0 ] && command -v debootstrap >/dev/null; then \
		nice -n 19 .ci/rootfs; ARCHS=$$(go env GOARCH) DIST=bin/dist nice -n 19 deploy/package/build; fi

# These stages mostly wait, so the scenarios run beside them on one core and at the lowest priority.
waiting:
	@$(MAKE) --no-print-directory crash
	@$(MAKE) --no-print-directory archive
	@$(MAKE) --no-print-directory manual

plain: ## what would take minutes under the race detector, without it
	$(call step,"tests of bytes moved and of many nodes")
	@go test -run 'CostsItsWindow|NothingIsEverUsedTwice|AnAssetHasGapsForWhat' ./origin
	@go test ./origin/internal/pair ./origin/internal/archive ./cache
	@go test -run 'NobodyIsDeclaredDead|DefaultsOfGossipFlap|GossipOfFifty' ./edge/cluster
	@go test -run 'Scenarios/g' ./bench/sim
	@go test ./bench/growth
	$(call step,"an edge whose viewers are called back")
	@go test ./edge -held
	$(call step,"HTTP/2 as on systems without epoll")
	@go test -tags portable -run 'HTTP2Conforms/as_a_rule|RestsAndEnds|AStopCuts|Malformed|OP0[12]' ./internal/wire

scenarios: ## whole clusters in one process under a fake clock
	$(call step,"scenarios")
	@nice -n 19 go test -race -timeout 20m ./bench/sim/...

e2e: ## whole binaries: FFmpeg in, real players out
	$(call step,"end to end")
	@go test -count=1 -v -timeout 40m ./bench/e2e/...

manual: ## every block of code in README and docs, as it stands
	$(call step,"the manual")
	@go test -count=1 -timeout 15m ./bench/manual

installed: ## the packages and make install, on throw-away Debian machines with systemd (as root)
	$(call step,"packages")
	@go test -count=1 -v -timeout 20m -parallel 6 ./bench/install

package-check: ## both architectures built twice, compared, and inspected by lintian and rpm
	@ARCHS="amd64 arm64" go test -count=1 -v -timeout 40m -run 'BuiltTwice|Lintian|RPMHas' ./bench/install

h2spec: ## of those, the conformance suite for HTTP/2 against an edge's TLS port
	@go test -count=1 -v -run TestH2specPassesWhole ./bench/e2e

hosts: ## edges on hosts of their own (network namespaces), killed, cut off, slowed down and lied to
	$(call step,"hosts")
	@go test -count=1 -v -timeout 10m -parallel 3 ./bench/hosts

kubernetes: ## deploy/kubernetes: rendered, decoded strictly, and its pods run in namespaces
	$(call step,"Kubernetes")
	@go vet -C bench/kubernetes ./...
	@go test -C bench/kubernetes -count=1 -v -timeout 10m ./...

crash: ## an origin killed 200 times while viewers watch, and a minute's soak
	$(call step,"crash")
	@go test -count=1 -v -timeout 20m -run 'TestViewersSurvive|TestTheAudience' ./bench/trial -kills 200
	@go test -count=1 -v -timeout 10m -run TestSoak ./bench/trial -soak 1m

chaos: ## crash, as often as you like (N=2000, SEED=7)
	@go test -count=1 -v -timeout 24h -run TestViewersSurvive ./bench/trial -kills $(N) -seed $(SEED)

pair: player ## two origins and two encoders a channel suffer each fault once while real players watch
	$(call step,"a pair of origins")
	@go test -count=1 -v -timeout 20m -parallel 3 -run TestPair ./bench/trial

redundancy: player ## pair, with faults in random order for as long as you like (FOR=2m, SEED=7; SKEW=7m: one clock is ahead)
	@go test -count=1 -v -timeout 24h -parallel 3 -run TestPair ./bench/trial -faults $(or $(FOR),2m) -seed $(SEED) -skew $(or $(SKEW),0)

archive: ## the S3 server killed for twenty seconds under 20 live channels
	$(call step,"the archive")
	@go test -count=1 -v -timeout 20m -run TestTheArchive ./bench/trial

outage: ## archive, for as long as you like (FOR=10m)
	@go test -count=1 -v -timeout 24h -run TestTheArchive ./bench/trial -outage $(or $(FOR),10m)

upgrade: ## what another version stored opens whole in this tree, alone and as a pair (REF=v1 ARGS="-specimen /tmp/v1.zip")
	@dir=$$(mktemp -d); trap 'rm -rf "$$dir"' EXIT; git archive '$(or $(REF),HEAD)' | tar -x -C "$$dir"; go build -C "$$dir" -o weir ./cmd/weir; \
	go test -count=1 -v -timeout 20m -run TestWhatAnOlderWeir ./bench/trial -old "$$dir/weir" $(ARGS)

soak: ## an origin with channels that restart and disks that fill, for SOAK (10m): goroutines, memory, descriptors must stay flat
	@go test -count=1 -v -timeout 24h -run TestSoak ./bench/trial -soak $(SOAK)

ten-hours: ## a film of ten hours is transcoded
	@go test -count=1 ./internal/encoder/transcode -run TenHours -ten-hours -timeout 30m

bench-ingest: ## fifty channels of four renditions at 8 Mbit/s into one origin, and how soon they are published (FOR=30s)
	@go test -count=1 -v -timeout 1h -run '^$$' -bench Ingest -benchtime 1x ./bench/trial -for $(or $(FOR),30s)

bench-pair: ## the same load into a lone origin and into a pair, in turns: what replication costs (FOR=20s)
	@go test -count=1 -v -timeout 1h -run '^$$' -bench Pair -benchtime 3x ./bench/trial -for $(or $(FOR),20s)

bench-chromium: player ## how often Chromium's own player and hls.js fail at discontinuities, by how sound and pictures are packed (45 minutes; BENCH=Held)
	@go test -count=1 -timeout 1h -run '^$$' -bench '$(or $(BENCH),.)' -benchtime 1x ./bench/chromium

bench-peers: build ## weir beside H2O, nginx, Varnish and Traffic Server on this machine, HTTPS first (ARGS=-quick)
	@.ci/deps bench
	@go run ./bench/peers $(ARGS)

profile: build ## cmd/weir/hits.pprof anew: the profile of cache hits by which make build optimises
	@.ci/deps bench
	@dir=$$(mktemp -d); trap 'rm -r $$dir' EXIT; go run ./bench/peers -quick -rounds 1 -peers h2o -profile $$dir >/dev/null; \
	go tool pprof -proto $$dir/*.pprof > $$dir/all; mv $$dir/all cmd/weir/hits.pprof

bench-growth: build ## what weir costs for ten and a hundred times as many channels, viewers, hours, keys (ARGS="-weir old=FILE,new=bin/weir -tables dvr")
	@go run ./bench/growth $(ARGS)

bench: ## Go benchmarks with allocations (PKG=./edge BENCH=Hit)
	@go test -run '^$$' -bench '$(or $(BENCH),.)' -benchmem $(or $(PKG),$(PKGS))

bench-compare: ## benchmarks of another version and of this tree in turns, by benchstat (REF=v1 PKG=./edge BENCH=Hit COUNT=10)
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
	@go test -coverpkg=./... -coverprofile=coverage/profile $(PKGS) ./bench/sim/...
	@go tool cover -html=coverage/profile -o coverage/index.html
	@go tool cover -func=coverage/profile | tail -1

compose-check:
	$(call step,"scripts compose and Prometheus files")
	@.ci/files

clean: ## what was built
	rm -rf bin dist coverage bench/e2e/artefacts bench/trial/artefacts
