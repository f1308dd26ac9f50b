package ui

import (
	"bytes"
	"context"
	"encoding/json"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"weir/bench/tier"
)

// notShown has the files and folders whose texts never reach the operator's page, or rightly name a flag there.
var notShown = []string{
	// the commands themselves, and their descriptions
	"cmd/", "bench/", "ui/", "internal/protocol/api/operations.go", "internal/protocol/api/client.go",
	// what a node says before it runs, or only to a command
	"node/system/statedir/", "node/config/load.go", "node/config/problem.go", "node/internal/assembly/core/admin.go", "origin/backup/", "node/control/secrets/replace.go", "node/operations/storemove/former.go",
	// what only weir join and weir machines address say
	"node/control/membership/service.go", "node/control/membership/clone.go",
	"node/control/membership/join.go", "node/control/membership/admit.go", "node/control/membership/machine.go", "node/control/membership/zone.go",
	// the labels of keys, and the flags of other programs
	"internal/protocol/subscriber/keys.go",
	"origin/catalog/internal/guide/xz.go", "origin/jobs/archive.go", "internal/transport/wire/connlimiter.go",
}

const remedy = "Give it a phrase or a place in ui/src/admin/ui/terms.ts, or put its file in notShown if the page never has it."

// An operator who works in the page is not sent to a flag or a command where the page has a control.
func TestMessagesNameThePagesControls(t *testing.T) {
	tier.Need(t, "node")
	help, err := os.ReadFile("../cmd/weir/testdata/help.txt")
	if err != nil {
		t.Fatal(err)
	}
	var commands []string
	for _, found := range regexp.MustCompile(`(?m)^  ([a-z-]+)  +[A-Z]`).FindAllSubmatch(help, -1) {
		commands = append(commands, string(found[1]))
	}
	// These are also words of prose and of labels, as in "weir edge cache".
	commands = slices.DeleteFunc(commands, func(c string) bool { return c == "edge" || c == "origin" })
	terminal := regexp.MustCompile(`(^|[ ("])--[a-z]{2}|\bweir (` + strings.Join(commands, "|") + `)\b`)

	places, texts := textsOfTheCode(t, terminal)
	if len(texts) < 200 {
		t.Fatalf("found only %d messages", len(texts))
	}
	page := sourcesOfThePage(t)
	const withoutTheirFlags = `text.replace(new RegExp(withoutControl.source + "( --?[\\w-]+| [\\w:/@]+)*", "g"), "")`
	for i, text := range reworded(t, texts, withoutTheirFlags) {
		if terminal.MatchString(text) {
			t.Errorf("%s: the page would show: %s\n%s", places[i], text, remedy)
		}
		for _, control := range regexp.MustCompile(`“(.*?)”`).FindAllStringSubmatch(text, -1) {
			if !strings.Contains(page, control[1]) {
				t.Errorf("%s: the page has no control %s", places[i], control[0])
			}
		}
	}
}

// The errors are real ones, so that a release of Go which rewords them is noticed.
func TestTheErrorsOfGoReachThePageInPlainWords(t *testing.T) {
	tier.Need(t, "node")
	silent := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }))
	defer silent.Close()
	closed := httptest.NewServer(nil)
	closed.Close()
	untrusted := httptest.NewTLSServer(nil)
	defer untrusted.Close()
	get := func(c *http.Client, url string) error {
		response, err := c.Get(url)
		if err == nil {
			response.Body.Close()
			t.Fatalf("%s responds", url)
		}
		return err
	}
	_, notANumber := strconv.Atoi("x")
	var texts []string
	for _, err := range []error{
		get(&http.Client{Transport: &http.Transport{ResponseHeaderTimeout: time.Millisecond}}, silent.URL),
		get(&http.Client{Timeout: 10 * time.Millisecond}, silent.URL),
		get(http.DefaultClient, strings.Replace(silent.URL, "http", "https", 1)),
		get(http.DefaultClient, closed.URL),
		get(http.DefaultClient, untrusted.URL),
		&net.OpError{Op: "dial", Net: "tcp", Err: &net.DNSError{Err: "no such host", Name: "partner.example", Server: "127.0.0.1:53"}},
		json.Unmarshal([]byte(`{"Year": "x"}`), new(struct{ Year int })),
		notANumber, context.Canceled, context.DeadlineExceeded, os.ErrDeadlineExceeded,
	} {
		texts = append(texts, "the list: "+err.Error())
	}
	internal := regexp.MustCompile(`net/http|Get "|dial |\btcp\b|context |Client\.|i/o|x509|tls:|http: |json:|strconv|Go struct|lookup`)
	for _, text := range reworded(t, texts, "text") {
		if internal.MatchString(text) {
			t.Errorf("the page would show: %s", text)
		}
	}
}

// reworded returns texts as the page shows them, after an expression of JavaScript over each text.
func reworded(t *testing.T, texts []string, expression string) (shown []string) {
	t.Helper()
	if _, err := os.Stat("src/admin/ui/terms.ts"); err != nil { // so that Go runs the test again after a change
		t.Fatal(err)
	}
	in, _ := json.Marshal(texts)
	node := exec.CommandContext(t.Context(), "node", "--input-type=module", "--eval", `
		import { readFileSync } from "node:fs";
		import { inPageTerms, withoutControl } from "./src/admin/ui/terms.ts";
		console.log(JSON.stringify(JSON.parse(readFileSync(0, "utf8")).map(inPageTerms).map((text) => `+expression+`)));`)
	node.Stdin, node.Stderr = bytes.NewReader(in), t.Output()
	out, err := node.Output()
	if err == nil {
		err = json.Unmarshal(out, &shown)
	}
	if err != nil {
		t.Fatal(err)
	}
	return shown
}

// eachFile calls f for the files below a folder that have one of some extensions.
func eachFile(t *testing.T, folder string, f func(name string, text []byte), extensions ...string) {
	t.Helper()
	root := os.DirFS(folder)
	err := fs.WalkDir(root, ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && (slices.Contains(notShown, name+"/") || name == "bin" || path.Base(name) == "testdata" || name != "." && name[0] == '.'):
			return fs.SkipDir
		case !slices.Contains(extensions, path.Ext(name)):
			return nil
		}
		text, err := fs.ReadFile(root, name)
		f(name, text)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}

func sourcesOfThePage(t *testing.T) string {
	var all strings.Builder
	eachFile(t, "src/admin", func(name string, text []byte) {
		if name != "ui/terms.ts" {
			all.Write(text)
		}
	}, ".ts", ".tsx")
	return all.String()
}

// textsOfTheCode returns the strings of the Go code that match, with their places.
func textsOfTheCode(t *testing.T, pattern *regexp.Regexp) (places, texts []string) {
	files := token.NewFileSet()
	eachFile(t, "..", func(name string, source []byte) {
		mayMatch := bytes.Contains(source, []byte("weir ")) || bytes.Contains(source, []byte("--"))
		if !mayMatch || strings.HasSuffix(name, "_test.go") || slices.Contains(notShown, name) {
			return
		}
		file, err := parser.ParseFile(files, name, source, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		ast.Inspect(file, func(n ast.Node) bool {
			text, ok := textOf(n)
			if ok && pattern.MatchString(text) {
				places, texts = append(places, files.Position(n.Pos()).String()), append(texts, text)
				return false
			}
			return true
		})
	}, ".go")
	return places, texts
}

var verbs = regexp.MustCompile(`%[\d.\[\]]*[a-z]`)

// textOf returns a string, or a sum with strings, with samples for its verbs and its other terms.
func textOf(n ast.Node) (text string, ok bool) {
	switch n := n.(type) {
	case *ast.BasicLit:
		text, err := strconv.Unquote(n.Value)
		return verbs.ReplaceAllStringFunc(text, func(verb string) string {
			if strings.HasSuffix(verb, "q") {
				return `"7"`
			}
			return "7"
		}), err == nil
	case *ast.BinaryExpr:
		left, hasLeft := textOf(n.X)
		right, hasRight := textOf(n.Y)
		return left + right, n.Op == token.ADD && (hasLeft || hasRight)
	}
	return "7", false
}
