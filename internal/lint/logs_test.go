package lint

import (
	"go/ast"
	"go/token"
	"slices"
	"strings"
	"testing"
)

// logKeys is the vocabulary of log lines. Whoever searches the logs of a node
// for one channel, file or peer finds all lines about it under one key.
var logKeys = map[string]string{
	// What happened
	"error":      "what went wrong, in full",
	"reason":     "why, as one of a few fixed words, which metrics use as labels",
	"route":      "the name of an edge's route",
	"status":     "HTTP status",
	"state":      "what state the subject of the line is in now",
	"took":       "how long it took",
	"age":        "how old it is",
	"retry_in":   "how long until it is tried again",
	"times":      "how often it occurred in the minute that the line stands for",
	"among":      "some of the subjects that a line for several stands for",
	"suppressed": "how many lines like this one were not written before it",
	"panic":      "what a recovered panic said",
	"stack":      "the stack of a recovered panic",

	// What it is about
	"node":        "name of the node that an event came from",
	"edge":        "name of an edge",
	"peer":        "name of another edge that this one asks or is asked by",
	"origin":      "name of an origin",
	"upstream":    "name of a server that this node sends requests to, as in the metrics: an origin, a peer, a hook",
	"channel":     "name of a channel",
	"rendition":   "name of a rendition of the channel",
	"segment":     "media sequence number",
	"film":        "name of a film",
	"record":      "kind and key of a record",
	"version":     "version of a film",
	"asset":       "name of a finished programme",
	"pieces_all":  "number of all its pieces",
	"pieces_done": "number of pieces of a film that are encoded",
	"machine":     "machine that encodes a piece: origin, or PUBLISHER@NAME",
	"piece":       "number of a piece of a film",
	"encoder":     "software, or the family of the hardware that encodes",
	"source":      "name of an encoder that pushes to CHANNEL@NAME",
	"list":        "name of a partner's list, which operators know as a source",
	"input":       "an input of a channel, without its secrets",
	"target":      "where an output pushes a channel to, without its secrets",
	"publisher":   "name of whom a publisher key belongs to",
	"key":         "cache key",
	"method":      "HTTP method",
	"protocol":    "protocol by which an encoder pushes: rtmp, rtmps or srt",
	"path":        "path of a request, without secrets",
	"url":         "address of a service that the config names",
	"remote":      "network address of whoever sent a request or opened a connection",
	"address":     "network address of this node, or of a peer",
	"cdn":         "name of a CDN",
	"zone":        "zone of an edge",
	"network":     "network from which viewers come, as a prefix",
	"file":        "a file",
	"dir":         "a directory",

	"scope":       "by what a purge or a revocation selects: url, channel, subject, ...",
	"value":       "what of that scope it selects, or what was said",
	"soft":        "whether purged objects are kept as stale",
	"id":          "ID of a purge",
	"certificate": "first name that a certificate is for",
	"keys":        "config keys",

	"listener": "name of a listener",
	"step":     "step of starting or stopping a node",
	"client":   "name of an API client",
	"operator": "name of the admin token that a request was sent with",
	"via":      "name of the admin token of the edge that passed a request on",
	"kid":      "key ID of a token key",

	// How many, how much, how long
	"bytes":       "size in bytes",
	"limit":       "the most that is allowed",
	"reserved":    "how much of the limit only certain uses may have",
	"channels":    "number of channels",
	"renditions":  "number of renditions, or their names",
	"segments":    "number of segments",
	"files":       "number of files",
	"records":     "number of records",
	"assets":      "number of finished programmes",
	"edges":       "number of edges",
	"streams":     "number of streams of endless MPEG-TS that a restart keeps",
	"ended":       "number of those that it ends",
	"gaps":        "number of segments that are published as gaps",
	"fetches":     "number of requests to upstream",
	"events":      "number of session events that wait to be sent",
	"memory":      "memory of the machine or its cgroup",
	"until":       "until when it is valid",
	"drain_wait":  "how long a stopping edge waits for its viewers at most",
	"drain_delay": "how long a node serves on after it turned unready",

	// Of a cluster
	"encrypted":       "whether gossip is encrypted",
	"join":            "cluster.join",
	"secrets":         "number of cluster secrets",
	"key_mark":        "what identifies a cluster secret without revealing it",
	"weight":          "share of keys relative to other edges",
	"weight_withheld": "percent of the weight that do not count yet",
	"peer_address":    "address of an edge's peer listener",
	"other_address":   "address of another edge with the same name",
	"former_address":  "address before a change",
	"clock_ahead":     "how far another edge's clock is ahead",
	"precision":       "possible error of a measurement",
	"line":            "a line of another program's log",

	// Of a channel
	"epoch":           "publishing epoch, which begins names of segments",
	"generation":      "of its placement in a fleet",
	"start":           "date of the first segment",
	"duration":        "duration of media",
	"target_duration": "target duration of playlists",
	"part_target":     "part target duration of playlists",
}

// keysToRename are what packages still write beside the vocabulary. The lists only get shorter.
var keysToRename = map[string]string{
	"origin":                            "by last_push",
	"origin/internal/input/ingest":      "came chunk do listed missing pieces",
	"origin/internal/channel/packager":  "by from held init learned number to",
	"origin/internal/redundancy/splice": "by chunk",
	"origin/folder":                     "events written",
}

// logLine returns the message and the fields of a call that writes a log line
// or, as With does, begins one. The message may come after a *slog.Logger, as
// package faultlog has it: then the number of arguments is even.
func logLine(call *ast.CallExpr) (fields []ast.Expr) {
	sel, ok := call.Fun.(*ast.SelectorExpr)
	if !ok {
		return nil
	}
	x, _ := sel.X.(*ast.Ident)
	switch sel.Sel.Name {
	case "Debug", "Info", "Warn", "Error":
		if x != nil && x.Name == "http" || len(call.Args) < 2 {
			return nil
		}
		if call.Ellipsis != token.NoPos || len(call.Args)%2 == 1 {
			return call.Args[1:]
		}
		return call.Args[2:]
	case "With":
		if len(call.Args)%2 == 0 {
			return call.Args
		}
	case "String", "Int", "Int64", "Uint64", "Float64", "Bool", "Duration", "Time", "Any", "Group":
		if x != nil && x.Name == "slog" && len(call.Args) > 1 {
			return call.Args[:2]
		}
	}
	return nil
}

func logVocabulary(t *tree) (out []string) {
	for _, f := range t.gos {
		if f.test {
			continue
		}
		late := strings.Fields(keysToRename[f.dir])
		ast.Inspect(f.syntax, func(n ast.Node) bool {
			call, ok := n.(*ast.CallExpr)
			if !ok {
				return true
			}
			fields := logLine(call)
			for i := 0; i < len(fields); i += 2 {
				if key := text(fields[i]); key != "" && logKeys[key] == "" && !slices.Contains(late, key) {
					out = append(out, t.at(fields[i].Pos(), "log key %q is not in the vocabulary of internal/lint: "+
						"take one that is, or add it with its meaning", key))
				}
			}
			return true
		})
	}
	return out
}

// An operator who filters by error and channel misses what stands under err and stream.
func TestLogKeysHaveOneMeaning(t *testing.T) { holds(t, logVocabulary) }

func TestTheLogRuleCanFail(t *testing.T) {
	f := func(want, call string) {
		t.Helper()
		complains(t, logVocabulary, "log key \""+want+"\"", "token/x.go", "package token\nfunc f() { "+call+" }")
	}
	f("err", `log.Warn("fetch failed", "err", err)`)
	f("err", `log.Warn("fetch failed", "peer", name, "err", err)`)
	f("err", `faults.Any("x").Warn(log, "fetch failed", "err", err)`)
	f("stream", `log.With("stream", name)`)
	f("cut", `slog.String("cut", "x")`)
	content(t, logVocabulary, "cache/x.go", `package cache
func f() {
	log.Warn("fetch failed", "error", err)
	log.Warn("fetch failed", attrs...)
	faults.Any("x").Warn(log, "fetch failed", "error", err)
	http.Error(w, "fetch failed", 500)
	promauto.With(reg)
	log.Warn(err.Error())
}`)
}
