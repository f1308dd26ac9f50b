package lint

import (
	"go/ast"
	"regexp"
	"slices"
	"testing"
)

const playlistRulesPage = "docs/reference/playlist-rules.md"

var (
	ruleCode   = regexp.MustCompile(`\b(?:P|LL-)\d+\b`)
	listedRule = regexp.MustCompile(`(?m)^\| (` + ruleCode.String() + `) \|`)
)

// reportedRules returns the codes in the strings of package bench.
func reportedRules(t *tree) (codes []string) {
	for _, f := range t.gos {
		if f.dir != "bench" || f.test {
			continue
		}
		for n := range ast.Preorder(f.syntax) {
			if literal, ok := n.(*ast.BasicLit); ok {
				codes = append(codes, ruleCode.FindAllString(literal.Value, -1)...)
			}
		}
	}
	slices.Sort(codes)
	return slices.Compact(codes)
}

// playlistRules compares the rules that simulated viewers report with the rows of their page.
func playlistRules(t *tree) (out []string) {
	unlisted := reportedRules(t)
	for _, row := range listedRule.FindAllStringSubmatch(t.text(playlistRulesPage), -1) {
		i := slices.Index(unlisted, row[1])
		if i < 0 {
			out = append(out, playlistRulesPage+" has a needless row for "+row[1])
			continue
		}
		unlisted = slices.Delete(unlisted, i, i+1)
	}
	for _, code := range unlisted {
		out = append(out, playlistRulesPage+" lacks "+code)
	}
	return out
}

// An operator can look up each code in the report of a load test.
func TestTheRulesOfWeirBenchAreListed(t *testing.T) {
	const source = "package bench\nconst finding = `P6, LL-07: changed`"
	complains(t, playlistRules, "lacks LL-07", "bench/x.go", source, playlistRulesPage, "| P6 | a |")
	complains(t, playlistRules, "needless row for P6", playlistRulesPage, "| P6 | a |")
	content(t, playlistRules, "bench/x.go", source, playlistRulesPage, "| P6 | a |\n| LL-07 | b |")
	holds(t, playlistRules)
}
