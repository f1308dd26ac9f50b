package main

import (
	"fmt"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"weir/node/config"
)

// A configFile is a file in deploy that has every key of a config, with its default and a comment.
type configFile struct {
	command string
	path    string
	root    reflect.Type
	about   string
}

var configFiles = []configFile{
	{"origin", "deploy/origin.yaml", reflect.TypeFor[config.Origin](), "An origin receives, encodes and stores channels and videos. " +
		"`weir encode` reads the same keys, and uses those that are about encoding: `encoder`, `channels`, `vod.workers`, the keys and the " +
		"RTMP and SRT listeners of `ingest`, `database`, `fleet`, `admin`, `log` and `drain`."},
	{"edge", "deploy/edge.yaml", reflect.TypeFor[config.Edge](), "An edge caches what its origins publish, and serves it to viewers."},
	{"serve", "deploy/serve.yaml", reflect.TypeFor[config.Serve](), "[`weir serve`](../settings.md) runs an origin and an edge in one process. " +
		"It has a few keys of its own, and takes all keys above in the sections `origin` and `edge`, as in `origin.store.max`."},
}

// A key is a config key with what its file says about it.
type key struct {
	config.Key
	comment string     // its lines, without the mark of live keys
	value   *yaml.Node // nil: the file lacks it
	example bool       // it is commented out, so that value is no default
	keys    []key
}

var (
	commentedKey = regexp.MustCompile(`(?m)^( *)#(\S)`)
	liveMark     = regexp.MustCompile(` *\((all )?live\)`)
	commentStart = regexp.MustCompile(`(?m)^# ?`)
)

// readKeys returns a key that has all keys of a file below it.
func readKeys(f configFile) (key, error) {
	text, err := os.ReadFile(f.path)
	if err != nil {
		return key{}, err
	}
	var doc yaml.Node
	if err := yaml.Unmarshal(commentedKey.ReplaceAll(text, []byte("$1$2")), &doc); err != nil {
		return key{}, fmt.Errorf("%s: %w", f.path, err)
	}
	described := config.Describe(f.root)
	for i, d := range described {
		if slices.ContainsFunc(configFiles, func(other configFile) bool { return other.command == d.Name }) {
			described[i].Keys = nil // that command's file has them
		}
	}
	return key{keys: keysIn(doc.Content[0], described, strings.Split(string(text), "\n"))}, nil
}

// keysIn looks for keys in a mapping, or in the mappings of a list. lines are those of the file.
func keysIn(n *yaml.Node, described []config.Key, lines []string) (keys []key) {
	var pairs []*yaml.Node
	if n != nil && n.Kind == yaml.SequenceNode {
		for _, item := range n.Content {
			pairs = append(pairs, item.Content...)
		}
	} else if n != nil {
		pairs = n.Content
	}
	for _, d := range described {
		k := key{Key: d}
		for i := 0; i+1 < len(pairs) && k.value == nil; i += 2 {
			if name := pairs[i]; name.Value == d.Name {
				k.value, k.example = pairs[i+1], commentedKey.MatchString(lines[name.Line-1])
				k.Live = k.Live || liveMark.MatchString(name.HeadComment) && d.Keys == nil // the keys of weir serve have no tag
				k.comment = strings.TrimSpace(liveMark.ReplaceAllString(commentStart.ReplaceAllString(name.HeadComment, ""), ""))
			}
		}
		k.keys = keysIn(k.value, d.Keys, lines)
		keys = append(keys, k)
	}
	return keys
}

// below returns the key with a dotted name below k.
func (k key) below(dotted string) key {
	for name := range strings.SplitSeq(dotted, ".") {
		k = k.keys[slices.IndexFunc(k.keys, func(k key) bool { return k.Name == name })]
	}
	return k
}

// listItem is the start of an item in a comment's list: it is indented by two spaces, and a gap follows its term.
var listItem = regexp.MustCompile(`^  (\S.*?):?  +`)

// explanation returns the comment with a line for each paragraph and each item of a list.
func (k key) explanation() string {
	var b strings.Builder
	inList := false
	for line := range strings.SplitSeq(k.comment, "\n") {
		item, indented := listItem.MatchString(line), strings.HasPrefix(line, " ")
		if item || inList && !indented {
			b.WriteString("\n")
		} else {
			b.WriteString(" ")
		}
		inList = indented
		b.WriteString(strings.TrimSpace(listItem.ReplaceAllString(line, "$1: ")))
	}
	return strings.TrimSpace(b.String())
}
