package manual

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"testing/fstest"

	"go.yaml.in/yaml/v3"

	"weir/bench/tier"
)

var typed = regexp.MustCompile(`^(\$|sudo|weir|curl|ffmpeg|make|go|systemctl|docker|kubectl) +[^ \d]`)

// flaw returns what is wrong with a block, whether or not a test runs it.
func flaw(b Block) error {
	switch {
	case b.Language == "":
		return errors.New("the block names no language")
	case b.Language == "text" && typed.MatchString(b.Text):
		return errors.New("text is for output, and this is a command")
	case !b.NotRun:
		return nil
	case len(strings.Fields(b.Reason)) < 3:
		return errors.New("the mark gives no reason why the block is not run")
	}
	switch b.Language {
	case "sh":
		_, err := commands(b.Text)
		return err
	case "js":
		return syntax(b.Text, "node", "--check")
	case "python":
		return syntax(b.Text, "python3", "-c", "import ast, sys; ast.parse(sys.stdin.read())")
	case "json":
		_, err := decodeSample(b.Text)
		return err
	case "yaml":
		for d := yaml.NewDecoder(strings.NewReader(b.Text)); ; {
			if err := d.Decode(new(any)); errors.Is(err, io.EOF) {
				return nil
			} else if err != nil {
				return err
			}
		}
	}
	return brackets(b.Text)
}

// brackets is the check of syntax for languages whose compiler the tests lack.
func brackets(text string) error {
	var open []byte
	for _, c := range []byte(text) {
		if i := strings.IndexByte("([{", c); i >= 0 {
			open = append(open, ")]}"[i])
		} else if strings.IndexByte(")]}", c) >= 0 {
			if len(open) == 0 || open[len(open)-1] != c {
				return fmt.Errorf("%c closes nothing", c)
			}
			open = open[:len(open)-1]
		}
	}
	if len(open) > 0 {
		return fmt.Errorf("%s is missing", open)
	}
	return nil
}

// A reader can tell commands from output, and is told why a command is not tried. That all other blocks
// are run, Audit checks after the last test.
func TestEveryBlockIsWellFormed(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	all, err := pages(os.DirFS(Root()))
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range all {
		for _, b := range p.Blocks {
			if err := flaw(b); err != nil {
				t.Errorf("%s: %v", b, err)
			}
		}
	}
}

// A list of blocks means something only in a package whose tests are audited. A module of its own cannot import
// this package, and has to read the page itself.
func TestPackagesThatListBlocksAreAudited(t *testing.T) {
	owed, err := debts(os.DirFS(Root()))
	if err != nil {
		t.Fatal(err)
	}
	delete(owed, home)
	for dir, blocks := range owed {
		want := `manual\.(Audit|Main)\(`
		if _, err := os.Stat(filepath.Join(Root(), dir, "go.mod")); err == nil {
			want = regexp.QuoteMeta(`"` + blocks[0].Page + `"`)
		}
		audited := regexp.MustCompile(`(?m)^[^/\n]*` + want)
		files, _ := filepath.Glob(filepath.Join(Root(), dir, "*_test.go"))
		found := false
		for _, name := range files {
			text, err := os.ReadFile(name)
			found = found || err == nil && audited.Match(text)
		}
		if !found {
			t.Errorf("%s: no test beside it has %s", path.Join(dir, debtsFile), want)
		}
	}
}

func TestFlawsAreFound(t *testing.T) {
	f := func(page, want string) {
		t.Helper()
		p, err := parse("x.md", strings.ReplaceAll(page, "'''", "```"))
		if err == nil {
			err = flaw(p.Blocks[0])
		}
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
	const mark = "<!-- not run: it needs the internet -->\n"
	f("'''\nls\n'''", "no language")
	f("'''sh\nls\n", "does not end")
	f("'''text\nweir check x\n'''", "is a command")
	f("<!-- not run -->\n'''sh\nls\n'''", "no reason")
	f(mark+"\n'''sh\nls\n'''", "no block begins")
	f(mark+"'''sh\nif true; then\n'''", "syntax error")
	f(mark+"'''sh\ncat <<END\n'''", "here-document")
	f(mark+"'''yaml\na: [\n'''", "yaml")
	f(mark+"'''json\n{,}\n'''", "invalid")
	f(mark+"'''kotlin\nf({)\n'''", "closes nothing")
	f("1. Type:\n   "+mark+"   '''sh\n   cat <<END\n   END\n   '''", "<nil>")
}

func TestEachBlockIsOwedByAPackage(t *testing.T) {
	root := func(list string) fs.FS {
		return fstest.MapFS{
			"README.md": {}, "CONTRIBUTING.md": {}, "bench/tier/e2e/manual.txt": {Data: []byte(list)},
			"docs/a/b.md": {Data: []byte("```sh\nls\n```\n## In a page\n```js\nf()\n```\n```text\nout\n```\n<!-- not run: why -->\n```sh\nls\n```\n")},
		}
	}
	owed, err := debts(root("# a comment\ndocs/a/b.md js In a page\n"))
	if got := fmt.Sprint(owed, err); got != "map[bench/tier/e2e:[docs/a/b.md:5] bench/tier/manual:[docs/a/b.md:1]] <nil>" {
		t.Error(got)
	}
	if _, err := debts(root("docs/a/b.md python")); err == nil {
		t.Error("a package lists a block that is gone")
	}
}

func TestASampleIsComparedByFieldsAndTypes(t *testing.T) {
	f := func(sample, answer, want string) {
		t.Helper()
		s, _ := decodeSample(sample)
		a, _ := decodeSample(answer)
		if got := fmt.Sprint(unlike("", s, a)); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
	f(`"a": [{"b": 1}]`, `{"a": [{}, {"b": 2, "c": 3}], "d": 4}`, "[]")
	f(`{"a": [{"b": 1}]}`, `{"a": [{"b": "1"}]}`, "[.a[].b (float64)]")
	f(`{"a": [1]}`, `{"a": []}`, "[.a[]]")
	f(`{"a": true}`, `{}`, "[.a (bool)]")
}
