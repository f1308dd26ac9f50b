package manual

import "testing"

func TestEncryptAChannel(t *testing.T) {
	On(t, "docs/how-to/encrypt.md", func(m *Machine) {
		servePublic(m)
		m.Sh("weir channel add news --input test:160x90@10 --ladder 90p:100kbit/s --set preset=ultrafast")
		const list, decode = viewersLive + "news/90p/index.m3u8", "ffmpeg -v error -allowed_extensions ALL -i " + viewersLive + "news/index.m3u8 -frames:v 5 -f null -progress - -"
		m.Get(list, "#EXTINF")
		m.Run(m.Block("sh", "set aes-128"))
		m.Get(list, "METHOD=AES-128")
		m.Contains(m.Sh(decode), "frame=5")
		m.Contains(m.Run(m.Block("sh", "list")), "news")
		m.Run(m.Block("sh", "set cbcs-cenc"))
		m.Get(list, "METHOD=SAMPLE-AES,")
		m.Get(viewersLive+"news/index.mpd", `value="cenc"`)
		m.Contains(m.Sh("weir encryption keys --channel news"), "cenc")
		m.Contains(m.Run(m.Block("sh", "reset")), "none")

		m.Contains(m.Run(Read(m, "docs/encryption.md").Block(m, "sh", "--all")), "trailer")
	})
}
