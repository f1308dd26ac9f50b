package main

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"weir/bench/tier"
	"weir/internal/protocol/api"
)

// typing returns a terminal on which someone has typed a line.
func typing(t *testing.T, line string) env {
	t.Helper()
	keyboard, err := os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		tier.Unsupported(t, "a pseudo-terminal: "+err.Error())
	}
	t.Cleanup(func() { keyboard.Close() })
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	must(unix.IoctlSetPointerInt(int(keyboard.Fd()), unix.TIOCSPTLCK, 0))
	n, err := unix.IoctlGetInt(int(keyboard.Fd()), unix.TIOCGPTN)
	must(err)
	screen, err := os.OpenFile(fmt.Sprint("/dev/pts/", n), os.O_RDWR|unix.O_NOCTTY, 0)
	must(err)
	t.Cleanup(func() { screen.Close() })
	_, err = keyboard.WriteString(line + "\n")
	must(err)
	return env{screen, screen, screen}
}

func TestATerminalIsAskedBeforeMediaAreDeleted(t *testing.T) {
	client, err := api.New(api.Options{URL: "http://" + unusedAddr(t)})
	if err != nil {
		t.Fatal(err)
	}
	for answer, goesOn := range map[string]bool{"y": true, " Yes": true, "": false, "n": false, "yesterday": false} {
		if err := confirm(typing(t, answer), false, "this removes it"); (err == nil) != goesOn {
			t.Errorf("after %q: %v", answer, err)
		}
		requests := 0
		_, err := confirming(typing(t, answer), client, false, func(*api.Client) (int, error) {
			requests++
			return 0, &api.Error{Reason: api.ReasonDeletesMedia, Loss: "an hour"}
		})
		if (requests == 2) != goesOn || err == nil {
			t.Errorf("after %q it makes %d requests: %v", answer, requests, err)
		}
	}
}

func TestAScriptRemovesAVideoOnlyWithYes(t *testing.T) {
	if code, _, errs := weir(t, "", "vod", "remove", "show", "--admin", "http://"+unusedAddr(t)); code != 2 || !strings.Contains(errs, "--yes") {
		t.Errorf("exit code %d: %s", code, errs)
	}
}
