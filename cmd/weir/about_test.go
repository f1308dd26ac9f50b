package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/alecthomas/kong"

	"weir/bench/tier"
)

// visible returns the command line's root and all commands that users see.
func visible(n *kong.Node) (all []*kong.Node) {
	if n.Hidden {
		return nil
	}
	for _, c := range n.Children {
		all = append(all, visible(c)...)
	}
	return append(all, n)
}

// Each command has a page with all its flags, and a package that is built twice has the same pages.
func TestEveryCommandHasAManPage(t *testing.T) {
	t.Setenv("SOURCE_DATE_EPOCH", "1798243200")
	dirs := []string{filepath.Join(t.TempDir(), "man", "man1"), t.TempDir()}
	for _, dir := range dirs {
		if code, _, errs := weir(t, "", "man", "--dir", dir); code != 0 {
			t.Fatal(errs)
		}
	}
	all := visible(commandLine().Model.Node)
	if files, _ := os.ReadDir(dirs[0]); len(files) != len(all) {
		t.Errorf("%d pages for %d commands", len(files), len(all))
	}
	for _, n := range all {
		name := strings.ReplaceAll(n.FullPath(), " ", "-") + ".1"
		page, err := os.ReadFile(filepath.Join(dirs[0], name))
		again, _ := os.ReadFile(filepath.Join(dirs[1], name))
		if err != nil || string(page) != string(again) || !strings.Contains(string(page), ` 1 "2026-12-26" `) {
			t.Errorf("%s: %v\n%s\nand then\n%s", name, err, page, again)
		}
		for _, f := range n.Flags {
			if !f.Hidden && !strings.Contains(string(page), `\fB`+strings.ReplaceAll("--"+f.Name, "-", `\-`)+`\fR`) {
				t.Errorf("%s lacks --%s", name, f.Name)
			}
		}
	}
	t.Setenv("SOURCE_DATE_EPOCH", "today")
	if code, _, errs := weir(t, "", "man", "--dir", dirs[1]); code != 2 || !strings.Contains(errs, "SOURCE_DATE_EPOCH") {
		t.Error(code, errs)
	}
}

func TestWordsAreCompleted(t *testing.T) {
	f := func(line, want string) {
		t.Helper()
		code, out, errs := weir(t, "", append([]string{"__complete"}, strings.Split(line, " ")...)...)
		if got := strings.Join(strings.Fields(regexp.MustCompile("\t.*").ReplaceAllString(out, "")), " "); code != 0 || got != want {
			t.Errorf("%q: %q, want %q; %s", line, got, want, errs)
		}
	}
	f("ch", "words channel check")
	f("_", "words")
	f("--h", "words --help")
	f("help token rev", "words revoke revoked")
	f("bench c", "words connections")
	f("nonsense ", "words")
	f("version ", "words --help")
	f("completion ", "words bash zsh fish")
	f("completion bash ", "words")
	f("edge --log-", "words --log-level --log-format")
	f("edge --log-format ", "words text json")
	f("edge --name --config ", "words "+strings.Join(flagNames("edge"), " "))
	f("edge -c ", "files")
	f("edge --cache-dir=/v", "dirs")
	f("token sign --alg=E", "words --alg=ES256 --alg=EdDSA")
	f("check -q a.yaml ", "files")
	f("check --kind edge -- -", "files")
	f("channel show ", "words")
	f("channel sw", "words switch")
	f("channel switch news --au", "words --auto")
}

func flagNames(command string) (names []string) {
	for _, n := range commandLine().Model.Children {
		for _, f := range n.Flags {
			if f.Hidden {
				continue
			}
			if n.Name == command {
				names = append(names, "--"+f.Name)
			}
		}
	}
	return append(names, "--help")
}

// The examples in every --help are command lines that weir accepts.
func TestTheExamplesOfHelpParse(t *testing.T) {
	tier.Long(t)
	example := regexp.MustCompile(`(?m)^  (?:sudo )?weir (.*?)(?:  | [|&<>#]|;|$)`)
	word := regexp.MustCompile(`(?:[^ "']|"[^"]*"|'[^']*')+`)
	found := 0
	for _, n := range visible(commandLine().Model.Node) {
		for _, m := range example.FindAllStringSubmatch(n.Help+"\n"+n.Detail, -1) {
			found++
			line := regexp.MustCompile(`\$\(.*?\)`).ReplaceAllString(m[1], "1") // what a command prints
			if _, err := commandLine().Parse(word.FindAllString(line, -1)); err != nil {
				t.Errorf("%s --help: weir %s: %v", n.FullPath(), m[1], err)
			}
		}
	}
	if found < 60 {
		t.Errorf("only %d examples were found", found)
	}
}

// installed puts weir first into the PATH of what the test starts.
func installed(t *testing.T) {
	t.Helper()
	self, err := os.Executable()
	dir := t.TempDir()
	if err == nil {
		err = os.Symlink(self, filepath.Join(dir, "weir"))
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", dir+":"+os.Getenv("PATH")+":/usr/sbin:/sbin")
	t.Setenv(asWeir, "1")
}

// An operator presses Tab in an interactive bash, which splits words at = and : before weir sees them.
func TestBashCompletesAtTab(t *testing.T) {
	tier.Long(t)
	tier.Need(t, "bash")
	installed(t)
	t.Chdir(t.TempDir())
	keys := "mkdir data; touch dat.txt 'my edge.yaml'; . <(weir completion bash)\n"
	want := ""
	f := func(typed, becomes string) {
		keys += "weir " + typed + "\t\x01echo \n" // Ctrl-A goes to the start of the line
		want += "weir " + becomes + "\n"
	}
	f("tok\tsi", "token sign")
	f("edge --config m", "edge --config my edge.yaml")
	f("edge --config=m", "edge --config=my edge.yaml")
	f("origin --data d", "origin --data data/")
	f("token sign --alg=Ed", "token sign --alg=EdDSA")
	f("edge --origin http://a:80  --log-f\tj", "edge --origin http://a:80 --log-format json")
	f("channel show m", "channel show m")
	f("ed --name x"+strings.Repeat("\x02", len(" --name x")), "edge --name x") // Ctrl-B goes back
	bash := exec.CommandContext(t.Context(), "bash", "--norc", "-i")
	bash.Env = append(os.Environ(), "HISTFILE=", "INPUTRC=/dev/null", "TERM=dumb")
	bash.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // or it takes the test's own terminal
	bash.Stdin = strings.NewReader(keys)
	if got, err := bash.Output(); err != nil || string(got) != want {
		t.Errorf("%v\n%s\nwant\n%s", err, got, want)
	}
}
