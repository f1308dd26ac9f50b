package manual

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"weir/bench/tier"
)

// A Page is a Markdown file of the manual.
type Page struct {
	Name   string // from the root of the repository, as docs/edges.md
	Text   string
	Prose  string // Text with empty lines in place of the blocks
	Blocks []Block
}

// A Block is a fenced block of a page.
type Block struct {
	Page     string
	Line     int    // of its opening fence
	Section  string // the last heading above it
	Language string
	Text     string
	NotRun   bool // it is marked so
	Reason   string
}

// String returns where the block stands.
func (b Block) String() string { return fmt.Sprintf("%s:%d", b.Page, b.Line) }

// root is found before any test changes its working directory. A path from the compiler would not work with -trimpath.
var root, _ = tier.SourceRoot() // a test then fails for the first file that it reads

// Root returns the root of the repository.
func Root() string { return root }

// Read returns the page of that name.
func Read(t testing.TB, name string) Page {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(Root(), name))
	if err != nil {
		t.Fatal(err)
	}
	p, err := parse(name, string(text))
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// pages returns README.md, CONTRIBUTING.md and all pages below docs.
func pages(root fs.FS) (all []Page, err error) {
	names := []string{"README.md", "CONTRIBUTING.md"}
	err = fs.WalkDir(root, "docs", func(name string, _ fs.DirEntry, err error) error {
		if strings.HasSuffix(name, ".md") {
			names = append(names, name)
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	for _, name := range names {
		text, err := fs.ReadFile(root, name)
		if err != nil {
			return nil, err
		}
		p, err := parse(name, string(text))
		if err != nil {
			return nil, err
		}
		all = append(all, p)
	}
	return all, nil
}

var (
	fence   = regexp.MustCompile("^( *)(```+|~~~+) *(\\S*)")
	heading = regexp.MustCompile(`^#+ +(.+)`)
	notRun  = regexp.MustCompile(`^ *<!-- *not run:?(.*?)-->`)
)

func parse(name, text string) (Page, error) {
	p := Page{Name: name, Text: text}
	lines := strings.Split(text, "\n")
	prose := make([]string, len(lines))
	section := ""
	for i := 0; i < len(lines); i++ {
		open := fence.FindStringSubmatch(lines[i])
		if open == nil {
			prose[i] = lines[i]
			if m := heading.FindStringSubmatch(lines[i]); m != nil {
				section = m[1]
			}
			if notRun.MatchString(lines[i]) && (i+1 == len(lines) || !fence.MatchString(lines[i+1])) {
				return p, fmt.Errorf("%s:%d: no block begins on the line after this mark", name, i+1)
			}
			continue
		}
		b := Block{Page: name, Line: i + 1, Section: section, Language: open[3]}
		if m := notRun.FindStringSubmatch(lines[max(i-1, 0)]); m != nil {
			b.NotRun, b.Reason = true, strings.TrimSpace(m[1])
		}
		for i++; i < len(lines) && strings.TrimSpace(lines[i]) != open[2]; i++ {
			b.Text += strings.TrimPrefix(lines[i], open[1]) + "\n"
		}
		if i == len(lines) {
			return p, fmt.Errorf("%s: the block does not end", b)
		}
		p.Blocks = append(p.Blocks, b)
	}
	p.Prose = strings.Join(prose, "\n")
	return p, nil
}

// All returns the blocks that are to be run and match, in their order. The hint is the heading that
// they stand below, or a piece of their text. An empty language or hint matches all.
func (p Page) All(language, hint string) (found []Block) {
	for _, b := range p.Blocks {
		if b.NotRun || language != b.Language && (language != "" || b.Language == "text") {
			continue
		}
		if b.Section == hint || strings.Contains(b.Text, hint) {
			found = append(found, b)
		}
	}
	return found
}

// Block returns the one block that matches as for [Page.All].
func (p Page) Block(t testing.TB, language, hint string) Block {
	t.Helper()
	found := p.All(language, hint)
	if len(found) != 1 {
		t.Fatalf("%s has %d %s blocks below or with %q, want one: %v", p.Name, len(found), language, hint, found)
	}
	return found[0]
}
