package lint

import (
	"slices"
	"strconv"
	"strings"
	"testing"
)

// layers lists the areas of the repository from the top down. An area is a directory with all below
// it. A package may import its own layer and those below, but edge and origin not each other.
// docs/internals/DESIGN.md says what each area is.
var layers = [][]string{
	{"cmd"},
	{"bench"},
	{"node"},
	{"edge", "origin", "ui"},
	{"cache", "encoder", "internal/media"},
	{"playlist", "token"},
	{"internal"},
}

// testHelpers may also be imported by the packages that exist for tests, whose names end in "test".
var testHelpers = []string{"bench/tier", "bench/fixture/testport", "bench/fixture/s3server"}

// within reports whether dir is top or below it.
func within(dir, top string) bool { return strings.HasPrefix(dir+"/", top+"/") }

// areaOf returns the highest area that holds a package and the index of its layer; "" if it is in none.
func areaOf(dir string) (area string, layer int) {
	for i, areas := range layers {
		for _, a := range areas {
			if within(dir, a) {
				return a, i
			}
		}
	}
	return "", 0
}

// importTable checks the layers. Tests may import any package but those of cmd and node.
func importTable(t *tree) (out []string) {
	for _, f := range t.gos {
		area, layer := areaOf(f.dir)
		if area == "" {
			out = append(out, t.at(f.syntax.Package, "package %s is in no layer: add its area to internal/lint and docs/internals/DESIGN.md", f.dir))
			continue
		}
		for _, imp := range f.syntax.Imports {
			p, _ := strconv.Unquote(imp.Path.Value)
			target, ours := strings.CutPrefix(p, module+"/")
			targetArea, targetLayer := areaOf(target)
			switch {
			case !ours || targetArea == area || targetLayer > layer:
			case targetArea == "cmd":
				out = append(out, t.at(imp.Pos(), "%s must not import %s: cmd is the top layer, for tests too", f.dir, target))
			case targetArea == "node":
				out = append(out, t.at(imp.Pos(), "%s must not import %s: only cmd and bench start nodes", f.dir, target))
			case f.test || strings.HasSuffix(f.dir, "test") && slices.Contains(testHelpers, target): // a suite, such as wiretest
			case targetLayer < layer:
				out = append(out, t.at(imp.Pos(), "%s must not import %s: imports point down", f.dir, target))
			case area == "edge" || area == "origin":
				out = append(out, t.at(imp.Pos(), "%s must not import %s: edges and origins meet only by HTTP", f.dir, target))
			}
		}
	}
	return out
}

// originGroups are the folders of origin/internal. docs/internals/DESIGN.md says what each holds.
var originGroups = []string{"input", "channel", "redundancy", "storage", "output", "metrics", "response"}

// internalGroups are the folders of internal: five groups, the model of media, and these rules.
var internalGroups = []string{"protocol", "format", "transport", "storage", "base", "media", "lint"}

// nodeGroups are the folders of node and of node/internal.
var nodeGroups = []string{"titles", "viewers", "operations", "control", "system"}

func groupedNode(t *tree) []string {
	outer := grouped(t, "node", append([]string{"config", "internal"}, nodeGroups...))
	return append(outer, grouped(t, "node/internal", append([]string{"assembly"}, nodeGroups...))...)
}

// assemblyLayers lists the packages of node/internal/assembly from the top down.
var assemblyLayers = [][]string{
	{"servenode"},
	{"originnode", "edgenode", "encodernode"},
	{"fleetnode", "transcoding"},
	{"core"},
	{"listeners"},
	{"lifecycle"},
	{"reload"},
}

// assemblyLayer returns the index of a package's layer. The root of node is above all, and any other package below.
func assemblyLayer(dir string) int {
	if dir == "node" {
		return -1
	}
	for i, names := range assemblyLayers {
		if name, ok := strings.CutPrefix(dir, "node/internal/assembly/"); ok && slices.Contains(names, name) {
			return i
		}
	}
	return len(assemblyLayers)
}

// layeredAssembly checks that only what lies above a package of the assembly imports it.
func layeredAssembly(t *tree) (out []string) {
	for _, f := range t.gos {
		if within(f.dir, "node/internal/assembly") && assemblyLayer(f.dir) == len(assemblyLayers) {
			out = append(out, t.at(f.syntax.Package, "package %s is in no layer: add it to internal/lint and docs/internals/DESIGN.md", f.dir))
		}
		for _, imp := range f.syntax.Imports {
			p, _ := strconv.Unquote(imp.Path.Value)
			target := strings.TrimPrefix(p, module+"/")
			if within(target, "node/internal/assembly") && target != f.dir && assemblyLayer(target) <= assemblyLayer(f.dir) {
				out = append(out, t.at(imp.Pos(), "%s must not import %s: imports point down", f.dir, target))
			}
		}
	}
	return out
}

func groupedOrigin(t *tree) []string { return grouped(t, "origin/internal", originGroups) }

func groupedInternal(t *tree) []string { return grouped(t, "internal", internalGroups) }

// grouped checks that each package below top is in one of its groups.
func grouped(t *tree, top string, groups []string) (out []string) {
	names := strings.Join(groups, ", ")
	for _, f := range t.gos {
		below, inside := strings.CutPrefix(f.dir, top+"/")
		group, _, _ := strings.Cut(below, "/")
		if inside && !slices.Contains(groups, group) {
			out = append(out, t.at(f.syntax.Package, "package %s is in none of the groups %s", f.dir, names))
		}
	}
	return out
}

// A fence keeps a module of somebody else in the places that may know it: a
// directory, a directory with all below it ("cmd/..."), or one file.
type fence struct {
	path   string
	places []string
	tests  bool // tests may use it as an oracle or a client
}

var fences = []fence{
	{path: "github.com/valyala/fasthttp", places: []string{"internal/transport/wire", "internal/transport/wire/wiretest"}, tests: true},
	{path: "github.com/quic-go/quic-go", places: []string{"internal/transport/wire/h3", "internal/transport/wire/wiretest"}, tests: true},
	{path: "github.com/pires/go-proxyproto", places: []string{"internal/transport/wire/proxied"}},
	{path: "github.com/hashicorp/memberlist", places: []string{"edge/cluster/...", "bench/tier/sim/..."}}, // sim: its network in memory
	{path: "github.com/dgraph-io/ristretto/v2", places: []string{"cache/memory.go"}},
	{path: "github.com/grafov/m3u8", places: []string{"playlist/parse.go"}},
	{path: "github.com/golang-jwt/jwt/v5", places: []string{"token"}, tests: true},
	{path: "github.com/go-jose/go-jose/v4", places: []string{"token/keyset.go", "token/jwe.go"}, tests: true}, // the second opinion of the fuzzers
	{path: "github.com/oschwald/maxminddb-golang/v2", places: []string{"node/config/files.go"}},
	{path: "github.com/minio/minio-go/v7", places: []string{"internal/storage/blob/s3"}},
	{path: "github.com/bmatcuk/doublestar/v4", places: []string{"origin/jobs/internal/tree/ignore.go"}},
	{path: "github.com/wneessen/go-mail", places: []string{"node/internal/operations/alerts/mail.go"}, tests: true},
	{path: "github.com/emersion/go-smtp", tests: true},
	{path: "github.com/emersion/go-sasl", tests: true},
	{path: "github.com/prometheus/procfs", places: []string{"node/system/machine"}, tests: true},
	{path: "filippo.io/age", places: []string{"origin/backup/recovery.go"}, tests: true},
	{path: "github.com/landlock-lsm/go-landlock", places: []string{"encoder/ffmpeg/landlock.go"}, tests: true},
	{path: "go.etcd.io/bbolt", places: []string{"internal/storage/records"}},
	{path: "github.com/jackc/pgx/v5", places: []string{"internal/storage/records/postgres", "bench/fixture/pgserver"}},
	{path: "github.com/klauspost/compress", places: []string{"internal/storage/pieces", "origin/backup"}},
	{path: "github.com/ulikunitz/xz", places: []string{"origin/catalog/internal/guide", "bench/fixture/specimens"}},
	{path: "gopkg.in/ini.v1", places: []string{"internal/storage/blob/s3/shared.go"}},
	{path: "github.com/dustin/go-humanize", places: []string{"internal/format/units"}},
	{path: "github.com/xhit/go-str2duration/v2", places: []string{"internal/format/duration"}},
	{path: "github.com/agnivade/levenshtein", places: []string{"node/config/problem.go"}},
	{path: "github.com/mileusna/useragent", places: []string{"internal/format/useragent"}},
	{path: "golang.org/x/time", places: []string{"edge/internal/peers/fallback.go", "edge/profiles/pace.go", "origin/internal/input/publishers/accounts.go"}},
	{path: "github.com/hashicorp/golang-lru/v2", places: []string{"internal/base/lru"}},
	{path: "github.com/google/renameio/v2", places: []string{"node/control/secrets/files.go"}},
	{path: "github.com/maxmind/mmdbwriter", tests: true},
	{path: "github.com/Eyevinn/mp4ff", places: []string{"internal/format/cmaf"}, tests: true},
	{path: "github.com/asticode/go-astits", places: []string{"internal/format/mpegts"}, tests: true},
	{path: "github.com/Comcast/scte35-go", places: []string{"internal/format/scte35"}, tests: true},
	{path: "github.com/bluenviron/gohlslib/v2", tests: true},
	{path: "github.com/bluenviron/gortmplib", places: []string{"encoder/publish", "origin/restream"}},
	{path: "github.com/bluenviron/mediacommon/v2", places: []string{"encoder/publish", "internal/format/audio/splitter.go"}},
	{path: "github.com/abema/go-mp4", places: []string{"encoder/publish"}}, // of gortmplib's messages
	{path: "github.com/datarhei/gosrt", places: []string{"encoder/publish", "origin/restream"}, tests: true},
	{path: "github.com/caddyserver/certmagic", places: []string{"edge/acme"}},
	{path: "github.com/mholt/acmez/v3", places: []string{"edge/acme"}}, // of certmagic's challenges and errors
	{path: "go.uber.org/zap", places: []string{"edge/acme"}},           // certmagic's log
	{path: "github.com/letsencrypt/pebble/v2", places: []string{"bench/fixture/testca"}},
	{path: "github.com/miekg/dns", places: []string{"bench/fixture/testca"}},
	{path: "github.com/chromedp/chromedp", places: []string{"bench/internal/fixture/chromium"}, tests: true},
	{path: "github.com/chromedp/cdproto", places: []string{"bench/internal/fixture/chromium"}, tests: true}, // what Chromium says of its network
	{path: "github.com/google/go-cmp", tests: true},
	{path: "go.uber.org/goleak", tests: true},
	{path: "golang.org/x/net", places: []string{"node/config/weborigin.go", "internal/format/textfile/reader.go", "internal/transport/wire/h2", "encoder/internal/datagram", "encoder/input/ipv6.go", "origin/restream", "bench/internal/fixture/webdriver"}, tests: true},                                                                                                            // hosts as browsers write them; encodings that XML declares; HTTP/2 frame by frame; multicast groups; WebSocket
	{path: "golang.org/x/text", places: []string{"edge/internal/browse/text.go", "origin/catalog/internal/guide", "origin/jobs/name.go", "origin/jobs/internal/tree", "node/internal/control/operators", "internal/protocol/subscriber", "origin/film/internal/hlsfolder", "encoder/internal/teletext", "internal/format/textfile", "internal/format/timedtext/stl.go"}, tests: true}, // letters with accents; encodings
	{path: "github.com/gogs/chardet", places: []string{"internal/format/textfile/detect.go"}},
	{path: "golang.org/x/crypto", places: []string{"node/internal/control/operators"}},
	{path: "golang.org/x/term", places: []string{"cmd/weir/accounts.go", "cmd/weir/secret_args.go"}},
	{path: "golang.org/x/image", places: []string{"cmd/weir/internal/demo/artwork", "node/internal/viewers/player/icon.go", "internal/format/imagefile"}},
	{path: "pgregory.net/rapid", tests: true},
	{path: "github.com/getkin/kin-openapi", tests: true},
	{path: "github.com/santhosh-tekuri/jsonschema/v6", tests: true},
	{path: "github.com/invopop/jsonschema", places: []string{"cmd/weir/reference"}},
	{path: "github.com/alecthomas/kong", places: []string{"cmd/..."}},
	{path: "github.com/mattn/go-isatty", places: []string{"cmd/..."}},
	{path: "github.com/fsnotify/fsnotify", places: []string{"origin/folder"}},
	{path: "go.yaml.in/yaml/v3", places: []string{"cmd/...", "node/...", "bench/load/crowd"}, tests: true},
	{path: "os/signal", places: []string{"cmd/...", "bench/tier/run"}, tests: true},
	{path: "os/exec", places: []string{"cmd/...", "node/...", "bench/...", "encoder/ffmpeg", "internal/format/mpegts/damagetest"}, tests: true},
}

func (fe fence) admits(f *goFile) bool {
	if f.test && fe.tests {
		return true
	}
	for _, p := range fe.places {
		under, all := strings.CutSuffix(p, "/...")
		if p == f.dir || p == f.path || all && within(f.dir, under) {
			return true
		}
	}
	return false
}

func thirdParties(t *tree) (out []string) {
	for _, f := range t.gos {
		for _, imp := range f.syntax.Imports {
			p, _ := strconv.Unquote(imp.Path.Value)
			for _, fe := range fences {
				if (p == fe.path || strings.HasPrefix(p, fe.path+"/")) && !fe.admits(f) {
					out = append(out, t.at(imp.Pos(), "%s lives behind a fence: only %s may import it",
						p, strings.Join(append(fe.places, "(tests: "+strconv.FormatBool(fe.tests)+")"), ", ")))
				}
			}
			if (p == module+"/internal/base/metric" || strings.HasSuffix(p, "/promauto")) && !strings.HasSuffix(f.path, "/metrics.go") && !f.test {
				out = append(out, t.at(imp.Pos(), "metrics are made in the package's metrics.go, and nowhere else"))
			}
		}
	}
	return out
}

// An import that points up is how a clean tree begins to tangle.
func TestNoImportPointsUp(t *testing.T) { holds(t, importTable) }

// A library that only one file knows can be replaced in one day.
func TestThirdPartiesStayBehindTheirFences(t *testing.T) { holds(t, thirdParties) }

func TestTheImportTableCanFail(t *testing.T) {
	complains(t, importTable, "cache must not import edge", "cache/x.go", "package cache\nimport _ \"weir/edge\"")
	complains(t, importTable, "imports point down", "internal/transport/web/x.go", "package web\nimport _ \"weir/encoder/ffmpeg\"")
	complains(t, importTable, "imports point down", "origin/x.go", "package origin\nimport _ \"weir/bench/tier\"")
	complains(t, importTable, "only by HTTP", "edge/cluster/x.go", "package cluster\nimport _ \"weir/origin/film\"")
	complains(t, importTable, "only by HTTP", "origin/x.go", "package origin\nimport _ \"weir/edge\"")
	complains(t, importTable, "cmd is the top layer", "edge/x_test.go", "package edge\nimport _ \"weir/cmd/weir/internal/usage\"")
	complains(t, importTable, "only cmd and bench", "edge/x_test.go", "package edge\nimport _ \"weir/node\"")
	complains(t, importTable, "in no layer", "util/x.go", "package util")
	content(t, importTable,
		"edge/x.go", "package edge\nimport _ \"weir/cache\"",
		"edge/x_test.go", "package edge\nimport _ \"weir/origin\"",
		"origin/internal/new/x.go", "package new\nimport _ \"weir/origin/film\"",
		"token/x.go", "package token\nimport _ \"weir/playlist\"",
		"internal/transport/web/x_test.go", "package web\nimport _ \"weir/bench/tier\"",
		"internal/storage/blob/blobtest/x.go", "package blobtest\nimport _ \"weir/bench/fixture/s3server\"",
		"cmd/weir/main.go", "package main\nimport _ \"weir/node\"")
}

// The folder shows what comes in, what is stored and what goes out.
func TestThePackagesOfTheOriginAreGrouped(t *testing.T) {
	complains(t, groupedOrigin, "none of the groups", "origin/internal/new/x.go", "package new")
	content(t, groupedOrigin, "origin/internal/output/new/x.go", "package new", "origin/new/x.go", "package new")
	holds(t, groupedOrigin)
}

// The folder shows which job a package has in a node.
func TestThePackagesOfNodeAreGrouped(t *testing.T) {
	complains(t, groupedNode, "none of the groups", "node/new/x.go", "package new")
	complains(t, groupedNode, "none of the groups", "node/internal/new/x.go", "package new")
	content(t, groupedNode, "node/x.go", "package node", "node/control/new/x.go", "package new", "node/internal/titles/new/x.go", "package new")
	holds(t, groupedNode)
}

// One role can be read and changed without the others, and a service without any.
func TestTheAssemblyOfANodeIsLayered(t *testing.T) {
	const top = "node/internal/assembly/"
	importing := func(name string) string { return "package x\nimport _ \"weir/" + top + name + "\"" }
	complains(t, layeredAssembly, "imports point down", top+"edgenode/x.go", importing("originnode"))
	complains(t, layeredAssembly, "imports point down", "node/control/secrets/x.go", importing("lifecycle"))
	complains(t, layeredAssembly, "in no layer", top+"new/x.go", "package new")
	content(t, layeredAssembly, "node/x.go", importing("servenode"), top+"edgenode/x.go", importing("core"))
	holds(t, layeredAssembly)
}

// A package's path says whether it is a protocol, a format, a transport, a store or a tool.
func TestThePackagesOfInternalAreGrouped(t *testing.T) {
	complains(t, groupedInternal, "none of the groups", "internal/new/x.go", "package new")
	content(t, groupedInternal, "internal/format/new/x.go", "package new", "edge/internal/new/x.go", "package new")
	holds(t, groupedInternal)
}

func TestTheFencesCanFail(t *testing.T) {
	complains(t, thirdParties, "behind a fence", "edge/x.go", "package edge\nimport _ \"github.com/valyala/fasthttp\"")
	complains(t, thirdParties, "behind a fence", "cache/x.go", "package cache\nimport _ \"github.com/dgraph-io/ristretto/v2/z\"")
	complains(t, thirdParties, "behind a fence", "token/x.go", "package token\nimport _ \"pgregory.net/rapid\"")
	complains(t, thirdParties, "metrics.go", "edge/edge.go", "package edge\nimport _ \"weir/internal/base/metric\"")
	complains(t, thirdParties, "metrics.go", "edge/edge.go", "package edge\nimport _ \"github.com/prometheus/client_golang/prometheus/promauto\"")
	content(t, thirdParties,
		"cache/memory.go", "package cache\nimport _ \"github.com/dgraph-io/ristretto/v2\"",
		"cmd/weir/main.go", "package main\nimport _ \"os/signal\"",
		"token/x_test.go", "package token\nimport _ \"pgregory.net/rapid\"")
}
