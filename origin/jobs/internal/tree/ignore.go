package tree

import (
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/bmatcuk/doublestar/v4"
	"golang.org/x/text/unicode/norm"

	"weir/internal/format/textfile"
)

// The lists of what to ignore.
const (
	ofJellyfin = ".ignore" // by the rules of gitignore, and as plain patterns
	ofKodi     = ".nomedia"
	ofPlex     = ".plexignore"
)

// A rule is a line of a list. It applies to what is below the list's folder.
type rule struct {
	list     string
	plain    string // the whole line as a pattern of [path.Match], without slashes at its ends; "": it is not read so
	text     string // the pattern as it was written
	glob     string
	anchored bool // it is compared with the path from the list's folder on; or else with the name
	folders  bool // it matches only those
	negated  bool // it takes back what an earlier line of a .ignore has excluded
}

// rulesOf returns the rules that apply within a folder, the weakest first.
func rulesOf(d folder, entries []fs.DirEntry) ([]rule, error) {
	rules := slices.Clip(d.rules)
	for _, e := range entries {
		if name := e.Name(); name != ofJellyfin && name != ofKodi && name != ofPlex {
			continue
		}
		text, err := ReadFile(filepath.Join(d.real, e.Name()), 1<<20)
		if err != nil {
			return nil, err
		}
		lines := string(textfile.UTF8(text))
		if e.Name() == ofKodi || e.Name() == ofJellyfin && strings.TrimSpace(lines) == "" {
			lines = "*"
		}
		if strings.Contains(lines, "\x00") { // no rule would match, so what it excludes would be published
			return nil, fmt.Errorf("%s: %w", path.Join(d.path, e.Name()), textfile.ErrZeros)
		}
		for line := range strings.FieldsFuncSeq(lines, func(r rune) bool { return r == '\n' || r == '\r' }) {
			if line[0] != '#' {
				rules = append(rules, parseRule(path.Join(d.path, e.Name()), line))
			}
		}
	}
	return rules, nil
}

// toGlob translates what the library reads otherwise than git: it has alternatives in braces, and no named classes.
var toGlob = strings.NewReplacer(`\\`, `\\`, `\{`, `\{`, `\}`, `\}`, "{", `\{`, "}", `\}`,
	"[:digit:]", "0-9", "[:lower:]", "a-z", "[:upper:]", "A-Z", "[:alpha:]", "A-Za-z", "[:alnum:]", "0-9A-Za-z", "[:xdigit:]", "0-9A-Fa-f",
	"[:space:]", " \t-\r", "[:blank:]", " \t", "[:punct:]", ":-@!-/[-`{-~", "[:graph:]", "\"-~!", "[:print:]", " -~", "[:cntrl:]", "\x01-\x1f\x7f")

// parseRule reads a line as https://git-scm.com/docs/gitignore says under "Pattern format", but without blanks at its start.
func parseRule(list, line string) rule {
	r := rule{list: list, plain: strings.TrimPrefix(strings.Trim(strings.TrimSpace(line), "/"), "**/")}
	if r.plain == "*" { // whoever writes /* or */ does not mean every name
		r.plain = ""
	}
	line = norm.NFC.String(line)
	if path.Base(list) == ofJellyfin && strings.TrimSpace(line) != "!*" { // that may mean the names which start with !
		line, r.negated = strings.CutPrefix(line, "!")
	}
	r.text = strings.TrimSpace(line)
	if strings.HasSuffix(r.text, `\`) && strings.Contains(line, r.text+" ") { // an escaped blank stays
		r.text += " "
	}
	if path.Base(list) == ofPlex {
		r.text = strings.Trim(r.text, "/")
	}
	r.text, r.folders = strings.CutSuffix(r.text, "/")
	r.anchored = strings.Contains(r.text, "/")
	r.text = strings.TrimPrefix(r.text, "/")
	r.glob = toGlob.Replace(r.text)
	if strings.HasSuffix(r.glob, "/**") { // that is all within a folder, and not the folder itself
		r.glob += "/*"
	}
	return r
}

// subject returns what a pattern is compared with.
func (r *rule) subject(f folder, anchored bool) string {
	if anchored {
		return strings.TrimPrefix(f.path, path.Dir(r.list)+"/")
	}
	return path.Base(f.path)
}

// matchesPlainly reports whether the line excludes a file for somebody who does not know git's rules: /name at any depth,
// name/ also a file, and !name a folder that is named so to come first. Lists rely on that, and a doubt must not publish.
func (r *rule) matchesPlainly(f folder) bool {
	text := r.subject(f, strings.Contains(r.plain, "/"))
	matches, _ := path.Match(r.plain, text) // a name with [ may be no valid pattern
	return matches || r.plain == text
}

func (r *rule) matches(f folder) bool {
	text := norm.NFC.String(r.subject(f, r.anchored))
	matches, _ := doublestar.Match(r.glob, text) // a pattern that is not valid matches nothing
	// People exclude "Film [2020]" by its name, although that is a pattern for other names.
	if !matches && (r.negated || r.text != text) {
		return false
	}
	if !r.folders {
		return true
	}
	info, err := os.Stat(f.real) // a walk follows links
	if err != nil {
		return !r.negated
	}
	return info.IsDir()
}

// excluded returns why a file or folder is not looked at; "": it is.
func excluded(f folder) string {
	if why := litter(path.Base(f.path)); why != "" {
		return why
	}
	takenBack := false
	for _, r := range slices.Backward(f.rules) {
		switch {
		case takenBack && path.Base(r.list) == ofJellyfin:
		case r.matchesPlainly(f), !r.negated && r.matches(f):
			return r.list + " excludes it"
		case r.negated && r.matches(f):
			takenBack = true
		}
	}
	return ""
}
