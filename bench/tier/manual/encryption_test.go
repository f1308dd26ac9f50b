package manual

import "testing"

func TestEncryptAChannel(t *testing.T) {
	On(t, "docs/encryption.md", func(m *Machine) {
		servePublic(m)
		m.Sh("weir channel add news --input test:160x90@10 --ladder 90p:100kbit/s --set preset=ultrafast")
		const list, decode = viewersLive + "news/90p/index.m3u8", "ffmpeg -v error -allowed_extensions ALL -i " + viewersLive + "news/index.m3u8 -frames:v 5 -f null -progress - -"
		m.Get(list, "#EXTINF")
		m.Contains(m.Run(m.Block("sh", "set aes-128")), "news")
		m.Get(list, "METHOD=AES-128")
		m.Contains(m.Sh(decode), "frame=5")
		m.Contains(m.Sh("weir encryption list"), "news")
		m.Sh("weir encryption set cbcs-cenc --channel news")
		m.Get(list, "METHOD=SAMPLE-AES,")
		m.Get(viewersLive+"news/index.mpd", `value="cenc"`)
		m.Contains(m.Sh("weir encryption keys --channel news"), "cenc")
		m.Contains(m.Run(m.Block("sh", "reset")), "none")

		m.Contains(m.Run(m.Block("sh", "--all")), "trailer")
	})
}

func TestUsingADRMVendor(t *testing.T) {
	On(t, "docs/drm.md", func(m *Machine) {
		installWithoutGroup(m)
		m.Save(m.Block("yaml", "key_server"), "/etc/weir/weir.yaml")
		m.Sh("export VENDOR_TOKEN=4f1c2b9a8e7d")
		m.Run(m.Block("sh", "VENDOR_TOKEN"))
		m.Run(m.Block("sh", "weir check"))
		m.Contains(m.Sh("weir check /etc/weir/weir.yaml"), "https://keys.drm.example/speke/v2")
	})
}
