package manual

import (
	"strings"
	"testing"
)

// LG's packager makes the file that the page names of what weir writes.
func TestPackagingTheAppForTelevisions(t *testing.T) {
	On(t, "docs/televisions.md", func(m *Machine) {
		m.Serve()
		m.Program("ares-package", "exec node "+Root()+`/bench/tier/e2e/judge-webos/node_modules/@webos-tools/cli/bin/ares-package.js "$@"`)
		write := withoutHTTPS(Use(t, "docs/televisions.md", "sh", "weir tv-app"))
		m.Contains(m.Sh(strings.TrimSpace(write)), "tv-app/tizen", "com.example.tv")
		m.Run(m.Block("sh", "ares-package"))
		m.Sh("test -s com.example.tv_1.0.0_all.ipk")
	})
}
