package manual

import (
	"regexp"
	"testing"
)

// The pages' settings reach the viewers' app and the embedded player without a reload.
func TestSettingUpTheViewersApp(t *testing.T) {
	On(t, "docs/player.md", func(m *Machine) {
		m.Serve()
		m.RunAll()
		m.Run(Read(m, "docs/profiles.md").Block(m, "sh", "profiles.history"))
		m.Run(Read(m, "docs/embed.md").Block(m, "sh", "frame_origins"))
		m.Get("http://tv.example.com:8090/catalog/viewer/v1/service", "Harbour TV", "#2f81f7", "help@tv.example.com", `"history":false`)
		src := withoutHTTPS(regexp.MustCompile(`https://[^"]+`).FindString(Use(t, "docs/embed.md", "html", "iframe")))
		m.Get(src, "<html")
		m.Eventually("the sites that may embed the player", func() error {
			return missingFrom(m.Sh("curl -fsSI '"+src+"'"), "frame-ancestors 'self' https://www.example.com")
		})
	})
}
