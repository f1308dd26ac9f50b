package manual

import (
	"strings"
	"testing"

	"weir/bench/tier"
)

// A subscriber who was deleted by mistake has the same link again, and the snapshot has a copy.
func TestBackups(t *testing.T) {
	tier.Long(t)
	On(t, "docs/backups.md", func(m *Machine) {
		m.Sh("mount -t tmpfs none /mnt; mkdir -p /etc/weir; install -m 600 /dev/null /etc/weir/s3.credentials")
		m.Check("serve", m.Block("yaml", "credentials_file"))
		m.Serve(m.Block("yaml", "dir:"), "origin: {store: {keep_free: 16MiB}}")
		m.Sh("sudo weir subscribers add ann")
		const showLink = "sudo weir subscribers show ann | grep /s/"
		link := m.Sh(showLink)
		m.Run(m.Block("sh", "snapshots make"))
		m.Sh(`until ls /mnt/backups/weir/*/*.zip; do sleep .1; done
			cp /mnt/backups/weir/*/*.zip 2027-01-04-150000.zip
			cp 2027-01-04-150000.zip /var/lib/weir/origin/snapshots/
			sudo weir subscribers remove ann`)
		m.Contains(m.Run(m.Block("sh", "snapshots list")), "2027-01-04-150000", "another file system")
		m.Contains(m.Run(m.Block("sh", "--subscriber ann")), "Nothing has changed yet", "1 added")
		m.Contains(m.Sh(showLink), strings.TrimSpace(link))
		m.RunAll()
	})
}
