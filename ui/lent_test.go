package ui

import (
	"io/fs"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// During an upgrade, a page may get today's main.js and the other scripts of an earlier release. If those miss a
// module or an export, the viewer has no controls and cannot browse.
func TestMainLendsWhatReleasedScriptsBorrow(t *testing.T) {
	script, err := fs.ReadFile(Files(), "player/main.js")
	if err != nil {
		t.Fatalf("run make pages first: %v", err)
	}
	borrowed, err := os.ReadFile("testdata/borrowed.txt")
	if err != nil {
		t.Fatal(err)
	}
	lent := lentBy(string(script))
	for line := range strings.Lines(string(borrowed)) {
		words := strings.Fields(line)
		if len(words) == 0 || words[0] == "#" {
			continue
		}
		exports, ok := lent[words[0]]
		if !ok {
			t.Errorf("main.js lends no module %s: keep its key in tools/bundle.js", words[0])
			continue
		}
		for _, name := range words[1:] {
			if !slices.Contains(exports, name) {
				t.Errorf("%s no longer exports %s, only %q", words[0], name, exports)
			}
		}
	}
}

// esbuild writes a module as `var m={};f(m,{name:()=>a,other:()=>b})`, and lends it by `weirModules={"key":m}`.
var (
	moduleObject = regexp.MustCompile(`=\{\};[\w$]+\(([\w$]+),\{([^}]*)\}\)`)
	exportGetter = regexp.MustCompile(`([\w$]+):\(\)=>`)
	lentEntry    = regexp.MustCompile(`"([^"]+)":([\w$]+)`)
)

// lentBy returns the exports of the modules that main.js lends, by their keys.
func lentBy(script string) map[string][]string {
	code, table, _ := strings.Cut(script, "weirModules=")
	exports := map[string][]string{}
	for _, module := range moduleObject.FindAllStringSubmatch(code, -1) {
		for _, getter := range exportGetter.FindAllStringSubmatch(module[2], -1) {
			exports[module[1]] = append(exports[module[1]], getter[1])
		}
	}
	lent := map[string][]string{}
	for _, entry := range lentEntry.FindAllStringSubmatch(table, -1) {
		lent[entry[1]] = exports[entry[2]]
	}
	return lent
}
