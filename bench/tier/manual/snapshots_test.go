package manual

import (
	"errors"
	"strings"
	"syscall"
	"testing"

	"weir/bench/tier"
)

// A subscriber who was deleted by mistake has the same link again. So they have on a machine that has only an encrypted
// copy and its key.
func TestSnapshots(t *testing.T) {
	tier.Long(t)
	On(t, "docs/snapshots.md", func(m *Machine) {
		m.Sh("mount -t tmpfs none /mnt; mkdir -p /etc/weir; install -m 600 /dev/null /etc/weir/s3.credentials")
		m.Check("serve", m.Block("yaml", "credentials_file"))
		serve := func() *Process {
			return m.Serve(m.Block("yaml", "dir:"), "origin: {store: {keep_free: 16MiB}}")
		}
		status := func() string {
			out, _ := m.Try("sudo weir status")
			return out
		}
		node := serve()
		m.Sh("sudo weir subscribers add ann")
		const showLink = "sudo weir subscribers show ann | grep /s/"
		link := strings.TrimSpace(m.Sh(showLink))
		m.Contains(status(), "the recovery key is not confirmed")
		m.Run(m.Block("sh", "key show"))
		m.Run(m.Block("sh", "snapshots make"))
		m.Sh(`until ls /mnt/backups/weir/*/*.zip.age; do sleep .1; done
			cp /var/lib/weir/origin/snapshots/*.zip /var/lib/weir/origin/snapshots/2027-01-04-150000.zip
			cp /mnt/backups/weir/*/*.zip.age 2027-01-04-150000.aqmcac8p.zip.age
			sudo weir subscribers remove ann`)
		m.Contains(m.Run(m.Block("sh", "snapshots list")), "2027-01-04-150000", "another file system", "encrypted to the recovery key")
		m.Contains(m.Run(m.Block("sh", "--subscriber ann")), "Nothing has changed yet", "1 added")
		m.Contains(m.Sh(showLink), link)
		m.Run(m.Block("sh", "--all subscribers"))
		m.Run(m.Block("sh", "key new"))

		node.Stop(syscall.SIGTERM)
		m.Sh("rm -r /var/lib/weir")
		node = serve()
		m.Eventually("the problem of the empty state", func() error {
			if out := status(); !strings.Contains(out, "has started with an empty state") {
				return errors.New(out)
			}
			return nil
		})
		node.Stop(syscall.SIGTERM)
		m.Sh("rm -r /var/lib/weir")
		for flag, want := range map[string]string{"": "--key FILE", "--key new.key": "is not encrypted to"} {
			out, _ := m.Try("sudo weir restore 2027-01-04-150000.aqmcac8p.zip.age --check " + flag)
			m.Contains(out, want)
		}
		m.Contains(m.Run(m.Block("sh", "--key recovery.key")), "is intact", "is restored")
		serve()
		m.Contains(m.Sh(showLink), link)
		m.RunAll()
	})
}
