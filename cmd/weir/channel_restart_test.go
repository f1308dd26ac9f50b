package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"weir/node"
	"weir/node/config"
)

// Under systemd a node keeps added channels without being told where. With no directory at all, the command says so.
func TestAddedChannelsAreKeptOrTheCommandWarns(t *testing.T) {
	token := adminTokenFile(t)
	file := filepath.Join(t.TempDir(), "origin.yaml")
	text := "listen: 127.0.0.1:0\ningest: {listen: '127.0.0.1:0'}\nadmin: {listen: '127.0.0.1:0', token_file: " + token + "}\n" +
		"drain: {delay: 0s}\nencoder: {hardware: off, origins: ['http://" + unusedAddr(t) + "']}\n"
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	for kind, start := range map[string]func(node.Options[config.Origin]) (*node.Node, error){"origin": node.NewOrigin, "encoder": node.NewEncoder} {
		for _, dir := range []string{"", t.TempDir()} {
			t.Setenv("STATE_DIRECTORY", dir)
			once := func(args ...string) (out, errs string) {
				t.Run(kind, func(t *testing.T) { // its end stops the node
					c, _, err := config.LoadOrigin(file)
					if err != nil {
						t.Fatal(err)
					}
					n, err := start(node.Options[config.Origin]{Config: c})
					_, out, errs = weir(t, "", append(args, "--admin", "http://"+running(t, n, err).Admin, "--admin-token", token)...)
				})
				return out, errs
			}
			out, errs := once("channel", "add", "news", "--input", "http://"+unusedAddr(t)+"/news.ts")
			if !strings.Contains(out, "is added") || strings.Contains(errs, "warning: this "+kind+" has no directory") != (dir == "") {
				t.Errorf("%s in %q: %s%s", kind, dir, out, errs)
			}
			if out, errs := once("channel", "list"); strings.Contains(out, "news") != (dir != "") {
				t.Errorf("%s in %q, after a restart: %s%s", kind, dir, out, errs)
			}
		}
	}
}
