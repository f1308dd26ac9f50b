package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"weir/bench/tier"
)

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
	bash.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // or it takes the terminal of whoever runs the test
	bash.Stdin = strings.NewReader(keys)
	if got, err := bash.Output(); err != nil || string(got) != want {
		t.Errorf("%v\n%s\nwant\n%s", err, got, want)
	}
}
