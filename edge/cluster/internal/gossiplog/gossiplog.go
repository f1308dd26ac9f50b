// Package gossiplog logs and counts what memberlist reports, which does so in lines of text only.
package gossiplog

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/base/faultlog"
)

// A Writer writes memberlist's lines to a slog.Logger, one level lower, because events that matter
// are logged by package cluster, and only a few different ones of each level at a time.
type Writer struct {
	Log     *slog.Logger
	Refused []prometheus.Counter // by reason; nil: not counted

	faults faultlog.Log
}

const (
	logEvery  = time.Minute      // how often the same refusal is logged
	lineEvery = 10 * time.Second // and any other line
)

// Write implements [io.Writer]. It is called once for each line, by log.Logger.
func (w *Writer) Write(p []byte) (int, error) {
	level, text := levelOf(p)
	if why, ok := RefusalIn(text); ok {
		w.Refuse(why, text)
		level = slog.LevelDebug // Refuse has logged it
	}
	if !w.Log.Enabled(context.Background(), level) {
		return len(p), nil
	}
	log := w.faults.Logger(w.Log, level.String(), text, lineEvery)
	log.Log(context.Background(), level, "gossip: "+text)
	return len(p), nil
}

// Refuse counts a refusal and logs it, once in a while.
func (w *Writer) Refuse(why Refusal, line string) {
	if w.Refused != nil {
		w.Refused[why].Inc()
	}
	if ok, held := w.faults.Allow(Refusals[why].Label, logEvery); ok {
		w.Log.Warn(Refusals[why].say, "address", sender(line), "suppressed", held, "line", fmt.Sprintf("%.300s", line))
	}
}

// levelOf reads "[WARN] memberlist: text".
func levelOf(line []byte) (slog.Level, string) {
	level := slog.LevelDebug
	name, text, found := bytes.Cut(line, []byte("] "))
	if !found {
		text = line
	}
	switch string(name) {
	case "[WARN":
		level = slog.LevelInfo
	case "[ERR", "[ERROR":
		level = slog.LevelWarn
	}
	return level, string(bytes.TrimPrefix(bytes.TrimSpace(text), []byte("memberlist: ")))
}

// A Refusal is why gossip from another machine was refused.
type Refusal uint8

const (
	OtherKey Refusal = iota
	otherLabel
	TooLarge
	Malformed
	notLetIn
)

var Refusals = [...]struct{ Label, say string }{
	OtherKey:   {"key", "gossip refused: encrypted with an unknown key, or not at all; is cluster.secret_file the same on all edges?"},
	otherLabel: {"label", "gossip refused: it is from another cluster"},
	TooLarge:   {"size", "gossip refused: too large, or too many connections"},
	Malformed:  {"malformed", "gossip refused: malformed"},
	notLetIn:   {"member", "gossip refused: node not accepted as a member"},
}

// Memberlist reports refusals in its log only. The first of these words that is in a line tells the
// reason. Lines without any of them are logged as they are.
var refusalWords = []struct {
	word string
	why  Refusal
}{
	{"no installed keys could decrypt", OtherKey},
	{"Decrypt packet failed", OtherKey},
	{"payload is too small to decrypt", OtherKey},
	{"cannot decrypt empty payload", OtherKey},
	{"unsupported encryption version", OtherKey},
	{"remote state is encrypted and", OtherKey},
	{"remote state is not encrypted", OtherKey},
	{"unacceptable label", otherLabel},
	{"label header cannot be empty", otherLabel},
	{"cannot decode label", otherLabel},
	{"larger than", TooLarge},
	{"exceeds limit", TooLarge},
	{"Too many pending", TooLarge},
	{"ignoring alive message", notLetIn},
	{"Ignoring an alive message", notLetIn},
	{"Failed to decode", Malformed},
	{"Failed to decompress", Malformed},
	{"missing message type", Malformed},
	{"not supported", Malformed},
	{"nvalid msgType", Malformed},
	{"invalid checksum", Malformed},
	{"truncated messages", Malformed},
	{"msgpack", Malformed},
}

// RefusalIn returns the reason if a line of memberlist's reports a refusal by this node.
func RefusalIn(line string) (Refusal, bool) {
	if strings.Contains(line, "remote error") {
		return 0, false
	}
	for _, r := range refusalWords {
		if strings.Contains(line, r.word) {
			return r.why, true
		}
	}
	return 0, false
}

// sender returns the sender as memberlist's lines name it: "from=10.0.0.3:7946".
func sender(line string) string {
	_, addr, _ := strings.Cut(line, " from=")
	return addr
}
