package main

import (
	"runtime"
	"slices"
	"strings"

	"weir/bench/tier"
)

const (
	origin  = tier.Origin
	edge    = tier.Edge
	wire    = tier.Wire
	encoder = tier.Encoder
	node    = tier.Node
	players = tier.Players
	app     = tier.App
	admin   = tier.Admin
	deploy  = tier.Deploy
	docs    = tier.Docs
	kodi    = tier.Kodi
	devices = tier.Devices
)

// areas returns the tiers that together hold every test.
func areas() []tier.Name {
	return []tier.Name{origin, edge, wire, encoder, node, players, app, admin, deploy, docs, kodi, devices}
}

// paths gives the tiers of the tests in a directory and below it; the longest path counts. A test in a directory that is
// not listed must name its own. A package needs a row beside its folder's only for long tests, since make test
// runs all others.
var paths = map[string][]tier.Name{
	"cmd/weir":               {node, docs},
	"cmd/weir/internal/demo": {deploy},

	"node":                     {node, docs},
	"node/titles/channels":     {node, encoder},
	"node/config":              {docs, deploy},
	"node/operations/headroom": {node, admin, docs},
	"node/control/membership":  {node, edge},

	"origin":                          {origin},
	"origin/backup":                   {node},
	"origin/catalog":                  {node, app, docs},
	"origin/film":                     {origin, encoder},
	"origin/fleet":                    {origin, node},
	"origin/internal/output/mpd":      {origin, players, devices},
	"origin/internal/output/muxed":    {origin, players, devices},
	"origin/internal/output/playback": {origin, players},
	"origin/jobs":                     {encoder},
	"origin/playout":                  {origin, players, devices},
	"origin/profiles":                 {node, app},
	"origin/subscribers":              {origin, node},

	"edge":                 {edge},
	"edge/acme":            {node},
	"edge/census":          {edge, node},
	"edge/internal/apps":   {edge, players, kodi},
	"edge/internal/browse": {app},
	"edge/internal/live":   {edge, players},
	"edge/internal/stitch": {edge, origin},
	"edge/profiles":        {node, app},
	"edge/steering":        {edge, app},

	"ui": {app, admin},

	"encoder": {encoder},

	"cache":    {edge},
	"playlist": {players, origin, edge},
	"token":    {edge, docs},

	"internal/base":               {origin, edge},
	"internal/format":             {origin, edge, encoder},
	"internal/lint":               {docs},
	"internal/media":              {origin},
	"internal/protocol":           {origin, edge, encoder},
	"internal/storage":            {origin},
	"internal/storage/pieces":     {origin, edge},
	"internal/transport":          {wire},
	"internal/transport/upstream": {wire, edge},

	"bench":                 areas(),
	"bench/tier/e2e":        nil,
	"bench/load/evening":    {edge},
	"bench/load/growth":     {edge},
	"bench/load/lines":      {app},
	"bench/load/crowd":      {node},
	"bench/load/swarm":      {node},
	"bench/load/rehearsal":  {node},
	"bench/tier/run":        {docs},
	"bench/tier/devices":    {devices},
	"bench/tier/hosts":      {edge},
	"bench/tier/install":    {deploy},
	"bench/tier/kodi":       {kodi},
	"bench/tier/kubernetes": {deploy},
	"bench/tier/manual":     {docs},
	"bench/load/peers":      {wire},
	"bench/tier/sim":        {edge},
	"bench/tier/partition":  {origin},
	"bench/tier/trial":      {origin},
}

// tiersOf returns the tiers of a directory, or nil if it is not listed.
func tiersOf(path string) []tier.Name {
	for {
		if tiers, ok := paths[path]; ok {
			return tiers
		}
		i := strings.LastIndexByte(path, '/')
		if i < 0 {
			return nil
		}
		path = path[:i]
	}
}

// A suite is a package of end-to-end tests, through the binary. The race detector would watch only the
// tests' own code, so they run without it. They mostly wait, so several run side by side.
type suite struct {
	dir      string
	parallel int
}

// isSmoke reports whether a test is one of the smoke tests of make test.
func isSmoke(t test) bool { return t.dir == "bench/tier/e2e" && strings.HasPrefix(t.name, "TestSmoke") }

// suites run in this order: those that need a long build come last.
var suites = []suite{
	{"bench/tier/e2e", min(3, runtime.GOMAXPROCS(0))}, // a test with a browser and an encoder takes a core
	{"bench/load/lines", 3},
	{"bench/tier/hosts", 4},
	{"bench/tier/trial", 4},
	{"bench/tier/kodi", 1},
	{"bench/tier/devices", 1},
	{"bench/tier/manual", 8},
	{"bench/load/growth", 1},
	{"bench/tier/install", 6},
	{"bench/tier/kubernetes", 2},
}

func inSuite(t test) bool { return isSuite(t.dir) }

func isSuite(dir string) bool {
	return slices.ContainsFunc(suites, func(s suite) bool { return s.dir == dir })
}

// concurrent are the packages, with those below them, whose short tests make race runs.
var concurrent = []string{
	"cache", "edge", "encoder", "node", "origin", "token", "internal/base/loadcache",
	"internal/protocol/presence", "internal/protocol/progressive", "internal/protocol/streams", "internal/protocol/subscriber",
	"internal/storage/records", "internal/storage/seglog", "internal/transport",
}

// drivingFFmpeg are the packages, with those below them, that write FFmpeg's arguments or read its output. make
// test-ffmpeg runs all their tests.
var drivingFFmpeg = []string{"encoder", "origin/jobs"}

// usingFFmpeg are those whose tests have FFmpeg make or judge media. make test-ffmpeg runs their short tests.
var usingFFmpeg = []string{
	"encoder/internal/transmux", "internal/format/audio", "internal/format/cmaf", "internal/format/mpegts", "origin/encrypt",
	"origin/film/internal/hlsfolder", "origin/folder", "origin/internal/output/muxed", "origin/internal/input/pushed",
}

// patient are the packages, with those below them, whose tests only compute, use a fake clock or wait for minutes.
// They run at the lowest priority, on the CPU time that the other tests leave.
var patient = []string{
	"bench/tier/sim", "cache", "edge", "encoder/internal/transmux", "internal/format", "internal/lint", "origin/catalog",
	"origin/internal", "origin/playout", "playlist", "token",
}

// punctual are the packages below those that also test in real time, and so keep the usual priority.
var punctual = []string{"edge/acme", "edge/census", "edge/cluster", "edge/hooks", "edge/keys", "edge/members", "edge/purge"}

// unpooled are the packages that run one at a time, like suites. Beside other packages, their nodes miss
// deadlines, and their transcoding jobs get no CPU time, since those have the lowest priority.
var unpooled = []string{"cmd/weir/internal/demo", "node"}

func isConcurrent(t test) bool { return within(t.dir, concurrent) }

func isUnpooled(t test) bool { return slices.Contains(unpooled, t.dir) }

func isPatient(t test) bool { return within(t.dir, patient) && !within(t.dir, punctual) }

func within(dir string, roots []string) bool {
	return slices.ContainsFunc(roots, func(root string) bool { return dir == root || strings.HasPrefix(dir, root+"/") })
}

// A variant is a further run of a package, in which its tests reach other code.
type variant struct {
	dir, name string
	flags     []string
}

var variants = []variant{
	{"edge", "viewers are called back", []string{"-held"}},
}
