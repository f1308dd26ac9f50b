package lint

import (
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// mayImport says which packages of ours each package may import. Tests may
// import any but cmd. docs/DESIGN.md says what each package is.
var mayImport = map[string][]string{
	"internal/web":                           {},
	"internal/spool":                         {"internal/web"},
	"internal/cmaf":                          {},
	"internal/audio":                         {"internal/cmaf"},
	"internal/mpegts":                        {"internal/cmaf", "internal/audio"},
	"internal/metric":                        {},
	"internal/upstream":                      {"internal/dns", "internal/web", "internal/spool", "internal/faultlog", "internal/metric"},
	"internal/wire":                          {"internal/web", "internal/metric", "internal/wire/adapter", "internal/wire/eventloop", "internal/wire/h2", "internal/wire/proxied"},
	"internal/wire/proxied":                  {},
	"internal/wire/eventloop":                {"internal/web", "internal/wire/adapter", "internal/wire/h2"},
	"internal/wire/h2":                       {"internal/web", "internal/wire/adapter"},
	"internal/wire/adapter":                  {"internal/web", "internal/faultlog", "internal/metric"},
	"internal/wire/h3":                       {"internal/web", "internal/metric", "internal/wire/adapter"},
	"internal/wire/wiretest":                 {"internal/web", "internal/spool"},
	"internal/limit":                         {"internal/web"},
	"internal/disk":                          {},
	"internal/disk/disktest":                 {"internal/disk"},
	"internal/blob":                          {"internal/disk"},
	"internal/blob/blobtest":                 {"internal/blob"},
	"internal/blob/s3":                       {"internal/dns", "internal/blob", "internal/faultlog", "internal/textfile"},
	"internal/seglog":                        {"internal/disk"},
	"internal/synctest":                      {},
	"internal/textfile":                      {},
	"internal/keyring":                       {},
	"internal/dns":                           {},
	"internal/faultlog":                      {},
	"internal/encoder/publish":               {"internal/faultlog", "internal/metric"},
	"internal/lint":                          {},
	"internal/lint/released":                 {},
	"internal/encoder":                       {"internal/cmaf", "internal/encoder/ffmpeg", "internal/encoder/fragment", "internal/encoder/hlstext", "internal/encoder/input", "internal/encoder/ladder", "internal/encoder/output", "internal/encoder/subtitle", "internal/encoder/teletext", "internal/upstream", "internal/web"},
	"internal/encoder/ffmpeg":                {},
	"internal/encoder/fragment":              {"internal/cmaf"},
	"internal/encoder/input":                 {"internal/encoder/fragment"},
	"internal/encoder/ladder":                {"internal/encoder/ffmpeg", "internal/encoder/fragment"},
	"internal/encoder/output":                {"internal/cmaf", "internal/encoder/fragment", "internal/encoder/subtitle", "internal/web", "playlist"},
	"internal/encoder/subtitle":              {},
	"internal/encoder/hlstext":               {"internal/encoder/subtitle", "internal/web", "playlist"},
	"internal/encoder/transcode":             {"internal/cmaf", "internal/encoder/ffmpeg", "internal/encoder/fragment", "internal/encoder/ladder", "internal/encoder/subtitle", "internal/encoder/teletext", "internal/language", "playlist"},
	"internal/language":                      {},
	"internal/encoder/teletext":              {},
	"internal/encoder/teletext/teletexttest": {},
	"playlist":                               {"playlist/rewrite", "playlist/internal/syntax"},
	"token":                                  {"internal/textfile", "internal/metric"},
	"playlist/rewrite":                       {"playlist/internal/syntax"},
	"playlist/internal/syntax":               {},
	"cache":                                  {"internal/web", "internal/spool", "internal/disk", "internal/faultlog", "cache/internal/header", "cache/internal/purge", "cache/shelf"},
	"cache/internal/header":                  {"internal/web"},
	"cache/internal/purge":                   {"internal/web", "internal/disk"},
	"cache/shelf":                            {"internal/disk", "internal/spool", "internal/faultlog"},
	"edge":                                   {"cache", "edge/audience", "edge/internal/cmcd", "edge/internal/access", "edge/internal/exchange", "edge/internal/live", "edge/internal/origins", "edge/internal/overload", "edge/internal/peers", "edge/internal/personal", "edge/internal/request", "edge/internal/slicing", "edge/internal/stitch", "edge/steering", "edge/streams", "internal/faultlog", "internal/limit", "internal/metric", "internal/web", "token", "playlist", "playlist/rewrite", "edge/schedule", "edge/visits"},
	"edge/cluster":                           {"edge/cluster/ledger", "internal/web", "edge/cluster/auth", "edge/cluster/internal/gossiplog", "edge/cluster/internal/hostaddr", "edge/cluster/memnet", "edge/cluster/internal/nodename"},
	"edge/cluster/ledger":                    {"internal/web", "edge/cluster/internal/nodename"},
	"edge/internal/access":                   {"cache", "edge/internal/overload", "edge/internal/request", "edge/streams", "edge/visits", "internal/faultlog", "internal/limit", "internal/web", "playlist", "token"},
	"edge/internal/exchange":                 {"edge/internal/request", "internal/metric", "internal/web"},
	"edge/internal/live":                     {"cache", "edge/internal/playlistio", "edge/internal/request", "edge/internal/stitch", "edge/schedule", "internal/faultlog", "internal/metric", "internal/web", "playlist", "token"},
	"edge/internal/origins":                  {"cache", "edge/internal/exchange", "edge/internal/playlistio", "edge/internal/request", "edge/internal/stitch", "internal/faultlog", "internal/metric", "internal/web", "playlist"},
	"edge/internal/stitch":                   {"playlist"},
	"edge/internal/overload":                 {},
	"edge/internal/peers":                    {"cache", "edge/internal/exchange", "edge/internal/request", "internal/faultlog", "internal/metric", "internal/web"},
	"edge/internal/personal":                 {"edge/internal/playlistio", "edge/internal/request", "internal/web", "playlist", "playlist/rewrite", "token"},
	"edge/internal/playlistio":               {"edge/internal/request", "internal/web", "playlist", "playlist/rewrite"},
	"edge/internal/request":                  {"cache", "internal/web", "playlist", "token"},
	"edge/internal/slicing":                  {"cache", "edge/internal/exchange", "edge/internal/request", "internal/metric", "internal/web"},
	"edge/audience":                          {"edge/internal/cmcd", "internal/web", "token"},
	"edge/internal/cmcd":                     {"internal/web"},
	"edge/schedule":                          {},
	"edge/steering":                          {},
	"edge/streams":                           {},
	"edge/visits":                            {},
	"edge/cluster/auth":                      {"internal/web", "edge/cluster/internal/nodename"},
	"edge/cluster/internal/gossiplog":        {},
	"edge/cluster/internal/hostaddr":         {},
	"edge/cluster/memnet":                    {},
	"edge/cluster/internal/nodename":         {},

	"origin":                          {"internal/blob", "origin/internal/archive", "internal/cmaf", "internal/faultlog", "internal/seglog", "internal/spool", "internal/web", "origin/internal/access", "origin/internal/advice", "origin/internal/coding", "origin/internal/failover", "origin/internal/pair", "origin/internal/preamble", "origin/internal/dash", "origin/internal/daterange", "origin/internal/dvr", "origin/internal/grid", "origin/internal/live", "origin/internal/media", "origin/internal/metrics", "origin/internal/multivariant", "origin/internal/paths", "origin/internal/playback", "origin/internal/publishers", "origin/internal/recording", "origin/internal/remux", "origin/internal/response", "origin/internal/sequence", "origin/internal/timeline", "origin/internal/uploads", "origin/internal/vod", "playlist"},
	"origin/internal/access":          {"internal/faultlog", "internal/keyring", "internal/web", "origin/internal/response"},
	"origin/internal/advice":          {"internal/cmaf"},
	"origin/internal/archive":         {"internal/blob", "internal/cmaf", "internal/disk", "internal/faultlog", "internal/seglog", "internal/spool", "internal/web", "origin/internal/dvr", "origin/internal/live", "origin/internal/paths", "origin/internal/playback", "origin/internal/recording", "origin/internal/response", "origin/internal/vod", "playlist"},
	"origin/internal/coding":          {"internal/web"},
	"origin/internal/dash":            {"internal/cmaf", "origin/internal/paths"},
	"origin/internal/daterange":       {"origin/internal/response", "playlist"},
	"origin/internal/dvr":             {"internal/cmaf", "internal/seglog", "internal/web", "origin/internal/response", "playlist"},
	"origin/internal/grid":            {"origin/internal/live"},
	"origin/film":                     {"internal/blob", "internal/faultlog", "internal/metric", "internal/web", "origin/film/internal/intake", "origin/film/internal/manifest", "origin/internal/paths", "origin/internal/response"},
	"origin/film/internal/intake":     {"internal/audio", "internal/cmaf", "internal/mpegts", "internal/textfile", "internal/web", "origin/film/internal/manifest", "playlist"},
	"origin/film/internal/manifest":   {},
	"origin/playout":                  {"internal/blob", "internal/cmaf", "internal/faultlog", "internal/mpegts", "internal/web", "origin/internal/media", "origin/internal/multivariant", "origin/internal/paths", "origin/internal/response", "playlist"},
	"origin/catalog":                  {"internal/disk", "internal/metric", "internal/web", "origin/catalog/internal/guide", "origin/catalog/internal/journal", "origin/internal/response"},
	"origin/catalog/internal/guide":   {"internal/disk"},
	"origin/catalog/internal/journal": {"internal/disk", "internal/web"},
	"origin/folder":                   {"internal/web", "playlist"},
	"origin/internal/live":            {"internal/cmaf", "internal/seglog", "internal/web", "origin/internal/daterange", "origin/internal/dvr", "origin/internal/media", "origin/internal/response", "playlist"},
	"origin/internal/media":           {"internal/audio", "internal/cmaf", "internal/mpegts", "internal/spool", "internal/web"},
	"origin/internal/failover":        {},
	"origin/internal/pair":            {"internal/cmaf", "internal/faultlog", "internal/seglog", "internal/spool", "internal/web", "origin/internal/daterange", "origin/internal/dvr", "origin/internal/failover", "origin/internal/live", "origin/internal/media", "origin/internal/paths", "origin/internal/recording", "origin/internal/response", "origin/internal/sequence", "origin/internal/uploads", "playlist"},
	"origin/internal/preamble":        {"internal/web", "origin/internal/multivariant"},
	"origin/internal/metrics":         {"origin/internal/daterange", "origin/internal/failover", "origin/internal/live", "origin/internal/response", "origin/internal/sequence"},
	"origin/internal/multivariant":    {"internal/cmaf", "internal/language", "origin/internal/media", "origin/internal/paths", "origin/internal/response", "playlist"},
	"origin/internal/paths":           {"origin/internal/response"},
	"origin/internal/playback":        {"internal/faultlog", "internal/seglog", "internal/web", "origin/internal/dvr", "origin/internal/live", "origin/internal/recording", "origin/internal/response", "playlist"},
	"origin/internal/publishers":      {"internal/keyring", "internal/web", "origin/internal/response"},
	"origin/internal/recording":       {"internal/cmaf", "internal/disk", "internal/faultlog", "internal/seglog", "internal/spool", "origin/internal/daterange", "origin/internal/paths", "origin/internal/preamble", "origin/internal/response", "playlist"},
	"origin/internal/remux":           {"internal/cmaf", "internal/mpegts", "internal/spool", "internal/web", "origin/internal/daterange", "origin/internal/media", "origin/internal/sequence", "origin/internal/uploads"},
	"origin/internal/response":        {"internal/web", "playlist"},
	"origin/internal/sequence":        {"origin/internal/media", "origin/internal/paths", "origin/internal/response", "playlist"},
	"origin/internal/timeline":        {"origin/internal/media", "origin/internal/sequence"},
	"origin/internal/uploads":         {"internal/cmaf", "origin/internal/media", "origin/internal/paths", "origin/internal/sequence", "playlist"},
	"origin/internal/vod":             {"internal/cmaf", "internal/disk", "internal/faultlog", "internal/seglog", "internal/web", "origin/internal/dvr", "origin/internal/paths", "origin/internal/recording", "origin/internal/response", "playlist"},
}

// benches returns what the packages of the roof may import: all that stands below them.
func benches() []string {
	return append(slices.Sorted(maps.Keys(mayImport)), "bench", "bench/sim", "bench/s3server")
}

// allowed returns what a package of ours may import of ours; false when the
// table does not know the package.
func allowed(dir string) ([]string, bool) {
	switch {
	case dir == "bench" || strings.HasPrefix(dir, "bench/"):
		return benches(), true
	case strings.HasPrefix(dir, "cmd/"):
		return nil, true // everything below, and one another
	}
	list, ok := mayImport[dir]
	return list, ok
}

// The parts of a node are below nodeParts. Each gets what it needs from
// cmd/weir/node, which alone knows all of them and the config.
const nodeParts = "cmd/weir/node/"

// partOfNode reports whether dir is a part of a node that must not import target.
func partOfNode(dir, target string) bool {
	return strings.HasPrefix(dir, nodeParts) && (strings.HasPrefix(target+"/", nodeParts) && target != dir || target == "cmd/weir/config")
}

func importTable(t *tree) (out []string) {
	for _, f := range t.gos {
		list, known := allowed(f.dir)
		if !known {
			out = append(out, t.at(f.syntax.Package,
				"package %s is not in the import table: add it to internal/lint and docs/DESIGN.md", f.dir))
			continue
		}
		for _, imp := range f.syntax.Imports {
			p, _ := strconv.Unquote(imp.Path.Value)
			target, ours := strings.CutPrefix(p, module+"/")
			switch {
			case ours && partOfNode(f.dir, target):
				out = append(out, t.at(imp.Pos(), "%s must not import %s: parts of a node know neither each other nor its config", f.dir, target))
			case !ours || strings.HasPrefix(f.dir, "cmd/"):
			case strings.HasPrefix(target, "cmd/") && f.dir == "bench/e2e": // looks at the whole from outside
			case strings.HasPrefix(target, "cmd/"):
				out = append(out, t.at(imp.Pos(), "%s imports %s: cmd is the roof, nothing stands on it", f.dir, target))
			case !f.test && !slices.Contains(list, target):
				out = append(out, t.at(imp.Pos(), "%s must not import %s: no arrow points up the house", f.dir, target))
			}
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
	{path: "github.com/valyala/fasthttp", places: []string{"internal/wire", "internal/wire/wiretest"}, tests: true},
	{path: "github.com/quic-go/quic-go", places: []string{"internal/wire/h3", "internal/wire/wiretest"}, tests: true},
	{path: "github.com/pires/go-proxyproto", places: []string{"internal/wire/proxied"}},
	{path: "github.com/hashicorp/memberlist", places: []string{"edge/cluster/...", "bench/sim", "internal/lint/released"}}, // sim: its network in memory
	{path: "github.com/dgraph-io/ristretto/v2", places: []string{"cache/memory.go"}},
	{path: "github.com/grafov/m3u8", places: []string{"playlist/parse.go"}},
	{path: "github.com/golang-jwt/jwt/v5", places: []string{"token"}, tests: true},
	{path: "github.com/go-jose/go-jose/v4", places: []string{"token/keyset.go", "token/jwe.go"}, tests: true}, // the second opinion of the fuzzers
	{path: "github.com/oschwald/maxminddb-golang/v2", places: []string{"cmd/weir/config/files.go"}},
	{path: "github.com/minio/minio-go/v7", places: []string{"internal/blob/s3"}},
	{path: "gopkg.in/ini.v1", places: []string{"internal/blob/s3/shared.go"}},
	{path: "github.com/maxmind/mmdbwriter", tests: true},
	{path: "github.com/Eyevinn/mp4ff", places: []string{"internal/cmaf"}, tests: true},
	{path: "github.com/asticode/go-astits", places: []string{"internal/mpegts"}, tests: true},
	{path: "github.com/bluenviron/gohlslib/v2", tests: true},
	{path: "github.com/bluenviron/gortmplib", places: []string{"internal/encoder/publish"}},
	{path: "github.com/bluenviron/mediacommon/v2", places: []string{"internal/encoder/publish"}},
	{path: "github.com/abema/go-mp4", places: []string{"internal/encoder/publish"}}, // of gortmplib's messages
	{path: "github.com/datarhei/gosrt", places: []string{"internal/encoder/publish"}},
	{path: "github.com/caddyserver/certmagic", places: []string{"cmd/weir/node/acme"}},
	{path: "github.com/mholt/acmez/v3", places: []string{"cmd/weir/node/acme"}}, // of certmagic's challenges and errors
	{path: "go.uber.org/zap", places: []string{"cmd/weir/node/acme"}},           // certmagic's log
	{path: "github.com/letsencrypt/pebble/v2", places: []string{"bench/testca"}},
	{path: "github.com/miekg/dns", places: []string{"bench/testca"}},
	{path: "github.com/chromedp/chromedp", places: []string{"bench/chromium"}, tests: true},
	{path: "github.com/chromedp/cdproto", tests: true}, // what Chromium says of its network
	{path: "github.com/google/go-cmp", tests: true},
	{path: "go.uber.org/goleak", tests: true},
	{path: "golang.org/x/net", places: []string{"cmd/weir/config/weborigin.go", "internal/wire/h2"}, tests: true},                                                            // hosts as browsers write them; HTTP/2 frame by frame
	{path: "golang.org/x/text", places: []string{"origin/catalog/internal/guide", "cmd/weir/node/jobs/name.go", "origin/film/internal/intake", "internal/encoder/teletext"}}, // letters with accents
	{path: "pgregory.net/rapid", tests: true},
	{path: "github.com/alecthomas/kong", places: []string{"cmd/..."}},
	{path: "github.com/mattn/go-isatty", places: []string{"cmd/..."}},
	{path: "github.com/fsnotify/fsnotify", places: []string{"origin/folder"}},
	{path: "go.yaml.in/yaml/v3", places: []string{"cmd/..."}, tests: true},
	{path: "testing/synctest", places: []string{"internal/synctest"}}, // used directly, it can crash the race detector
	{path: "os/signal", places: []string{"cmd/..."}, tests: true},
	{path: "os/exec", places: []string{"cmd/...", "bench/...", "internal/encoder/ffmpeg", "internal/lint/released"}, tests: true},
}

func (fe fence) admits(f *goFile) bool {
	if f.test && fe.tests {
		return true
	}
	for _, p := range fe.places {
		under, all := strings.CutSuffix(p, "/...")
		if p == f.dir || p == f.path || all && strings.HasPrefix(f.dir+"/", under+"/") {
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
			if strings.HasSuffix(p, "/promauto") && !strings.HasSuffix(f.path, "/metrics.go") && !f.test {
				out = append(out, t.at(imp.Pos(), "metrics are made in the package's metrics.go, and nowhere else"))
			}
		}
	}
	return out
}

// An arrow up the house is how a clean tree begins to tangle.
func TestNoImportPointsUpTheHouse(t *testing.T) { holds(t, importTable) }

// A library that only one file knows can be replaced in one day.
func TestThirdPartiesStayBehindTheirFences(t *testing.T) { holds(t, thirdParties) }

func TestTheImportTableCanFail(t *testing.T) {
	complains(t, importTable, "cache must not import edge", "cache/x.go", "package cache\nimport _ \"weir/edge\"")
	complains(t, importTable, "cmd is the roof", "edge/x_test.go", "package edge\nimport _ \"weir/cmd/weir/node\"")
	complains(t, importTable, "not in the import table", "util/x.go", "package util")
	complains(t, importTable, "parts of a node", "cmd/weir/node/keys/x.go", "package keys\nimport _ \"weir/cmd/weir/node/listen\"")
	complains(t, importTable, "parts of a node", "cmd/weir/node/keys/x.go", "package keys\nimport _ \"weir/cmd/weir/config\"")
	complains(t, importTable, "parts of a node", "cmd/weir/node/keys/x_test.go", "package keys\nimport _ \"weir/cmd/weir/node\"")
	content(t, importTable,
		"edge/x.go", "package edge\nimport _ \"weir/cache\"",
		"edge/x_test.go", "package edge\nimport _ \"weir/origin\"",
		"cmd/weir/main.go", "package main\nimport _ \"weir/cmd/weir/node\"")
}

func TestTheFencesCanFail(t *testing.T) {
	complains(t, thirdParties, "behind a fence", "edge/x.go", "package edge\nimport _ \"github.com/valyala/fasthttp\"")
	complains(t, thirdParties, "behind a fence", "cache/x.go", "package cache\nimport _ \"github.com/dgraph-io/ristretto/v2/z\"")
	complains(t, thirdParties, "behind a fence", "token/x.go", "package token\nimport _ \"pgregory.net/rapid\"")
	complains(t, thirdParties, "only internal/synctest", "edge/x_test.go", "package edge\nimport _ \"testing/synctest\"")
	complains(t, thirdParties, "metrics.go", "edge/edge.go", "package edge\nimport _ \"github.com/prometheus/client_golang/prometheus/promauto\"")
	content(t, thirdParties,
		"cache/memory.go", "package cache\nimport _ \"github.com/dgraph-io/ristretto/v2\"",
		"cmd/weir/main.go", "package main\nimport _ \"os/signal\"",
		"token/x_test.go", "package token\nimport _ \"pgregory.net/rapid\"")
}
