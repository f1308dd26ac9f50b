package machine

import (
	"bufio"
	"fmt"
	"net"
	"os"
	"os/user"
	"strconv"
	"strings"
	"syscall"
)

// ServiceListens reports whether there are listeners on the TCP port of an address, and all of them belong to the
// package's user or to the owner of a file. Any user can listen on the port of a service that is stopped, and must not
// receive the secret in that file.
func ServiceListens(address, file string) bool {
	trusted := map[string]bool{}
	if u, err := user.Lookup(serviceGroup); err == nil {
		trusted[u.Uid] = true
	}
	if info, err := os.Stat(file); err == nil {
		trusted[fmt.Sprint(info.Sys().(*syscall.Stat_t).Uid)] = true
	}
	return onlyListeners(address, trusted)
}

// IsService reports whether a user is the package's.
func IsService(uid int) bool {
	u, err := user.Lookup(serviceGroup)
	return err == nil && u.Uid == strconv.Itoa(uid)
}

// UserListens reports whether there are listeners on the TCP port of an address, and all of them belong to a user.
func UserListens(address string, uid int) bool {
	return onlyListeners(address, map[string]bool{strconv.Itoa(uid): true})
}

func onlyListeners(address string, trusted map[string]bool) bool {
	_, text, _ := net.SplitHostPort(address)
	port, err := strconv.Atoi(text)
	if err != nil {
		return false
	}
	owners := append(listenerOwners("/proc/net/tcp", port), listenerOwners("/proc/net/tcp6", port)...)
	for _, uid := range owners {
		if !trusted[uid] {
			return false
		}
	}
	return len(owners) > 0
}

// listenerOwners returns the users that listen on a port, from a table as in the kernel's
// Documentation/networking/proc_net_tcp.rst. It has the listeners first. The connections after
// them are not read, since an edge has very many.
func listenerOwners(table string, port int) (uids []string) {
	f, err := os.Open(table)
	if err != nil {
		return nil // there is no IPv6
	}
	defer f.Close()
	const local, state, uid, listening = 1, 3, 7, "0A"
	lines := bufio.NewScanner(f)
	for lines.Scan(); lines.Scan(); { // the first has the headings
		fields := strings.Fields(lines.Text())
		if len(fields) <= uid || fields[state] != listening {
			break
		}
		if strings.HasSuffix(fields[local], fmt.Sprintf(":%04X", port)) {
			uids = append(uids, fields[uid])
		}
	}
	return uids
}
