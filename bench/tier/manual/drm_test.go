package manual

import "testing"

func TestUsingADRMVendor(t *testing.T) {
	On(t, "docs/how-to/drm.md", func(m *Machine) {
		m.Program("install", `eval "to=\${$#}"; umask 027; cat > "$to"`) // this machine has no group weir
		m.Save(m.Block("yaml", "key_server"), "/etc/weir/weir.yaml")
		m.Sh("export VENDOR_TOKEN=4f1c2b9a8e7d")
		m.RunAll()
		m.Contains(m.Sh("weir check /etc/weir/weir.yaml"), "https://keys.drm.example/speke/v2")
	})
}
