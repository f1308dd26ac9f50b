package e2e

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"weir/bench/fixture/testport"
	"weir/bench/tier"
	"weir/bench/tier/manual"
)

// The docker run line of docs/install.md works with the Dockerfile's image and user, and its volume keeps the state.
// Only the names and the host's ports are the test's own.
func TestServeInAContainer(t *testing.T) {
	story(t, tier.Deploy, tier.Docs)
	line := manual.Use(t, "docs/install.md", "sh", "docker run")
	awaitTurnForEngine(t)
	ctx, cancel := context.WithTimeout(t.Context(), patience(240*time.Second))
	defer cancel()
	e := startEngine(t, ctx)
	c := &composition{t: t, engine: e, dir: t.TempDir()}
	c.must(exec.CommandContext(ctx, "install", "-D", weirBinary, filepath.Join(c.dir, "context", "bin", "weir")))
	c.closure(ctx, "weir-e2e-base", "ffmpeg")
	e.build(ctx, c, "-f", filepath.Join(manual.Root(), "Dockerfile"), "--target", "local",
		"--build-arg", "BASE="+e.tag("weir-e2e-base"), "-t", e.tag("weir-e2e"), filepath.Join(c.dir, "context"))

	name, ports := e.project+"-serve", testport.Reserve(t, "", 4)
	host := func(i int) string { return fmt.Sprintf("127.0.0.1:%d", ports[i]) }
	line = strings.NewReplacer("--name weir", "--name "+name, "-v weir:", "-v "+name+":", "weir serve", e.tag("weir-e2e")+" serve",
		"-p 8090", "-p "+host(0), "-p 1935", "-p "+host(1), "-p 9710", "-p "+host(2), "-p 127.0.0.1:9180", "-p "+host(3)).Replace(line)
	sh := func(script string) string {
		t.Helper()
		cmd := exec.Command("sh", "-ec", `docker() { command `+strings.Join(e.client, " ")+` "$@"; }`+"\n"+script)
		cmd.Env = append(os.Environ(), e.env...)
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("%s: %v\n%s", script, err, out)
		}
		return string(out)
	}
	start := func() (code string) {
		t.Helper()
		sh(line)
		c.eventually(30*time.Second, "the greeting", func() error {
			log := sh("docker logs " + name)
			_, code, _ = strings.Cut(regexp.MustCompile(`http://127.0.0.1:9180/#login=\S+`).FindString(log), "=")
			if code == "" {
				return fmt.Errorf("the log has:\n%s", log)
			}
			return nil
		})
		return code
	}
	t.Cleanup(func() { sh("docker rm -f " + name + "; docker volume rm " + name) })
	if out := sh(`curl -sS http://` + host(3) + `/api/v1/login -H 'Content-Type: application/json' -d '{"code": "` + start() + `"}'`); !strings.Contains(out, `"token"`) {
		t.Errorf("the link does not log in: %s", out)
	}
	weir := "docker exec " + name + " weir "
	sh(weir + "channel add news --input test:160x90 --ladder 240p")
	link := strings.TrimSpace(sh(weir + "token sign --key /var/lib/weir/keys/links.pem --path /live/ --url http://" + host(0) + "/live/news/index.m3u8"))

	sh("docker stop " + name + "; docker rm " + name)
	start()
	c.eventually(30*time.Second, "the channel in a new container", func() error { _, err := c.fetch(ctx, link); return err })
	if out := sh(weir + "login"); !strings.Contains(out, "#login=") {
		t.Errorf("weir login prints %s", out)
	}
}
