package manual

import (
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"weir/bench/tier"
)

var (
	codeSpan    = regexp.MustCompile("`([^`]+)`")
	weirCall    = regexp.MustCompile(`(?:^|sudo (?:-u \w+ )?|[;&|(] *)weir ((?:[^|;&#()\\]|\\\|)+)`)
	flagWord    = regexp.MustCompile(`(?:^|[ \[])(--[a-z][a-z0-9-]*)`)
	flagInHelp  = regexp.MustCompile(`(?m)^  (?:-\w, | {4})--(?:\[(no-)\])?([a-z0-9-]+)`)
	commandWord = regexp.MustCompile(`^[a-z][a-z\\|-]*$`)
	dottedKey   = regexp.MustCompile(`^([a-z_]+(?:\.(?:[a-z0-9_]+|[A-Z]+))+)(?:$|[:=])`)
	noSuchKey   = regexp.MustCompile(`(?m)^([\w.]+):1: .*(unknown key|this is a key of)`)
	fileName    = regexp.MustCompile(`\.(md|go|ya?ml|json|pem|m3u8|example|service|conf|secret|gz|db)$|^(admin\.(token|crt|keys?)|clients\.keys|(cluster|encoder|peer)\.key)$`)
)

// A speller asks the binary which commands, flags and config keys there are.
type speller struct {
	t     *testing.T
	helps map[string]string // by command; "": there is no such command
	keys  map[string]bool
}

func newSpeller(t *testing.T) *speller {
	return &speller{t, map[string]string{}, map[string]bool{}}
}

func (s *speller) help(command string) string {
	if _, asked := s.helps[command]; !asked {
		out, _ := exec.Command(os.Getenv(tier.BinaryKey), append(strings.Fields(command), "--help")...).Output()
		s.helps[command] = ""
		if regexp.MustCompile(`^Usage: weir` + command + `\s`).Match(out) {
			s.helps[command] = string(out)
		}
	}
	return s.helps[command]
}

// call returns what is wrong with the words that follow weir.
func (s *speller) call(line string) (wrong []string) {
	command := ""
	for word := range strings.FieldsSeq(line) {
		if usage, _, _ := strings.Cut(s.help(command), "\n"); !strings.Contains(usage, "<command>") || !commandWord.MatchString(word) {
			break
		}
		choices := strings.Split(word, `\|`)
		for _, c := range choices {
			if s.help(command+" "+c) == "" {
				return []string{"there is no command weir" + command + " " + c}
			}
		}
		command += " " + choices[0]
	}
	help := s.help(command)
	if command == " check" && strings.Contains(line, " -- ") { // it takes a node's flags then
		help += s.help(" origin") + s.help(" edge")
	}
	known := flagInHelp.FindAllStringSubmatch(help, -1)
	for _, f := range flagWord.FindAllStringSubmatch(line, -1) {
		if !slices.ContainsFunc(known, func(k []string) bool { return f[1] == "--"+k[2] || f[1] == "--"+k[1]+k[2] }) {
			wrong = append(wrong, "weir"+command+" has no flag "+f[1])
		}
	}
	return wrong
}

// learnKeys finds out which of the dotted names in lines, and of their sections, are keys of an origin or of an edge.
// Each becomes a config file, and the binary checks them all in one run.
func (s *speller) learnKeys(lines ...string) {
	dir := s.t.TempDir()
	for _, line := range lines {
		if m := dottedKey.FindStringSubmatch(line); m != nil {
			section, _, _ := strings.Cut(m[1], ".")
			s.keys[m[1]], s.keys[section] = false, false
		}
	}
	keys := slices.Collect(maps.Keys(s.keys))
	for _, key := range keys {
		text := strings.ReplaceAll(strings.ToLower(key), ".", ": {") + ": " + strings.Repeat("}", strings.Count(key, "."))
		if err := os.WriteFile(filepath.Join(dir, key), []byte(text), 0o600); err != nil {
			s.t.Fatal(err)
		}
	}
	for _, kind := range []string{"edge", "origin"} {
		check := exec.Command(os.Getenv(tier.BinaryKey), append([]string{"check", "--quiet", "--kind", kind}, keys...)...)
		check.Dir = dir
		out, _ := check.CombinedOutput() // it fails, since no file is a whole config
		refused := map[string]bool{}
		for _, m := range noSuchKey.FindAllStringSubmatch(string(out), -1) {
			refused[m[1]] = true
		}
		for _, key := range keys {
			s.keys[key] = s.keys[key] || !refused[key]
		}
	}
}

// code returns what is wrong with a line of code. A dotted name counts as a config key if it begins with a section.
func (s *speller) code(line string) (wrong []string) {
	for _, m := range weirCall.FindAllStringSubmatch(line, -1) {
		wrong = append(wrong, s.call(m[1])...)
	}
	if m := dottedKey.FindStringSubmatch(line); m != nil && !fileName.MatchString(m[1]) {
		if section, _, _ := strings.Cut(m[1], "."); s.keys[section] && !s.keys[m[1]] {
			wrong = append(wrong, "there is no config key "+m[1])
		}
	}
	return wrong
}

// The commands, flags and config keys that a page names in its sentences, or in blocks that are not run, exist.
func TestInlineCodeNamesWhatExists(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	all, err := pages(os.DirFS(Root()))
	if err != nil {
		t.Fatal(err)
	}
	var lines, places []string
	for _, p := range all {
		for i, line := range strings.Split(p.Prose, "\n") {
			for _, span := range codeSpan.FindAllStringSubmatch(line, -1) {
				lines, places = append(lines, span[1]), append(places, fmt.Sprintf("%s:%d", p.Name, i+1))
			}
		}
		for _, b := range p.Blocks {
			if b.NotRun && b.Language == "sh" {
				for line := range strings.Lines(strings.ReplaceAll(b.Text, "\\\n", "")) {
					lines, places = append(lines, strings.TrimSpace(line)), append(places, b.String())
				}
			}
		}
	}
	s := newSpeller(t)
	s.learnKeys(lines...)
	for i, line := range lines {
		for _, wrong := range s.code(line) {
			t.Errorf("%s: %s", places[i], wrong)
		}
	}
}

func TestWrongInlineCodeIsFound(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	s := newSpeller(t)
	f := func(line, want string) {
		t.Helper()
		s.learnKeys(line)
		if got := fmt.Sprint(s.code(line)); got != "["+want+"]" {
			t.Errorf("%s: got %s, want %s", line, got, want)
		}
	}
	f("sudo weir channel show news --json | jq --raw-output .", "")
	f(`weir purge url\|tag`, "")
	f("weir chanel show", "there is no command weir chanel")
	f(`weir purge url\|all`, "there is no command weir purge all")
	f("weir channel show news --jso", "weir channel show has no flag --jso")
	f("weir operators set carol --no-read-only --no-password", "weir operators set has no flag --no-password")
	f("cache.disk.dir", "")
	f("channels.NAME.dvr: 2h", "")
	f("hls.latency", "")
	f("tls.Conn", "")
	f("cache.disk.folder", "there is no config key cache.disk.folder")
	f("ingest.mode: x", "there is no config key ingest.mode")
}
