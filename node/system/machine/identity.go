package machine

import (
	"crypto/sha256"
	"fmt"
	"os"

	"golang.org/x/sys/unix"
)

// Host returns a text that the processes of one machine share until it restarts, also in containers; "": it is not known.
func Host() string {
	id := textOf(os.DirFS("/"), "proc/sys/kernel/random/boot_id")
	if id == "" {
		return ""
	}
	return fmt.Sprintf("%.8x", sha256.Sum256([]byte(id)))
}

// Network returns a text that those processes of a [Host] share which have the same interfaces.
func Network() string {
	name, _ := os.Readlink("/proc/self/ns/net") // a sandbox may hide it
	return name
}

// OpenFiles returns how many files this process may have open; 0: it is not known.
func OpenFiles() int {
	var r unix.Rlimit
	if unix.Getrlimit(unix.RLIMIT_NOFILE, &r) != nil {
		return 0
	}
	return int(min(r.Cur, 1<<30))
}
