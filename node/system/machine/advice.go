package machine

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
)

// How net.OpError and fs.PathError print the refusals that have a remedy. The text is matched and not the type,
// since memberlist and the list of a config's problems keep only the text.
const (
	refusedPort = `listen (tcp|udp)[46]? \S*:(\d+): bind: (address already in use|permission denied|\w+'?t assign requested address)`
	refusedFile = `(?m)(?:^|: )(?:open|mkdir|l?stat) (.+?): (permission denied|read-only file system)`
)

// Advice returns what to do about each port and file that the system refused this process in err, a sentence for
// each. Own are the directories that only this node writes to.
func Advice(err error, own ...string) (lines []string) {
	add := func(line string) {
		if line != "" && !slices.Contains(lines, line) {
			lines = append(lines, line)
		}
	}
	for _, m := range regexp.MustCompile(refusedPort).FindAllStringSubmatch(err.Error(), -1) {
		add(portAdvice(m[1], m[2], m[3]))
	}
	for _, m := range regexp.MustCompile(refusedFile).FindAllStringSubmatch(err.Error(), -1) {
		add(fileAdvice(absolute(m[1]), m[2] != "permission denied", own))
	}
	return lines
}

func portAdvice(network, port, refusal string) string {
	switch number, _ := strconv.Atoi(port); {
	case strings.HasSuffix(refusal, "in use"):
		return fmt.Sprintf("%s port %s is taken. Root sees by which program: ss -l%cnp 'sport = :%s'", strings.ToUpper(network), port, network[0], port)
	case strings.HasSuffix(refusal, "address"):
		return "this machine does not have that address. To listen on all that it has, leave out the host: :" + port
	case number >= 1024:
		return "a security policy, such as SELinux, forbids port " + port + ": see the system's audit log"
	}
	program, err := os.Executable()
	if err != nil {
		program = "/usr/bin/weir"
	}
	return "port " + port + " needs the capability CAP_NET_BIND_SERVICE. Choose a port from 1024 on, or give the unit " +
		"AmbientCapabilities=CAP_NET_BIND_SERVICE, or without systemd have root run: setcap cap_net_bind_service=+ep " + Quote(program)
}

func fileAdvice(name string, readOnly bool, own []string) string {
	who, group := identity()
	home := "" // the directory of own that name is in
	for _, dir := range own {
		if dir != "" && strings.HasPrefix(name+"/", absolute(dir)+"/") {
			home = absolute(dir)
		}
	}
	if readOnly {
		if home == "" {
			home = filepath.Dir(name)
		}
		return fmt.Sprintf("%s is read-only for this process. Use a directory below /var/lib/weir, or give the unit ReadWritePaths=%s, or the container a volume there",
			home, Quote(home))
	}
	closed := closedAbove(name)
	_, err := os.Stat(home)
	switch {
	case home != "" && errors.Is(err, fs.ErrNotExist):
		return fmt.Sprintf("user %s may not make %s. Have root run: install -d -m 750 -o %s -g %s %s", who, home, who, group, Quote(home))
	case home != "" && ours(home) && unix.Access(home, unix.R_OK|unix.W_OK|unix.X_OK) != nil:
		return fmt.Sprintf("user %s may not write to %s%s. Have root run: chmod u+rwx %s", who, home, owner(home), Quote(home))
	case home != "" && err == nil:
		return fmt.Sprintf("user %s may not write to %s%s. If only weir uses it, have root run: chown -R %s:%s %s && chmod u+rwx %[6]s", who, home, owner(home), who, group, Quote(home))
	case group != serviceGroup && groupOf(cmp.Or(closed, name)) == serviceGroup: // another group would lock the service out
		return fmt.Sprintf("only root and the service may read %s: run this command with sudo", name)
	case closed == "/home" || closed == "/root":
		return fmt.Sprintf("user %s may not enter %s, which systemd also hides from services. Move %s to /etc/weir or /var/lib/weir", who, closed, name)
	case closed != "":
		return fmt.Sprintf("user %s may not enter %s%s. Move %s, or have root run: %s", who, closed, owner(closed), name, grant(closed, group, "x"))
	case errors.Is(unix.Access(name, unix.R_OK), fs.ErrPermission):
		return fmt.Sprintf("user %s may not read %s%s. Have root run: %s", who, name, owner(name), grant(name, group, "rX"))
	}
	return fmt.Sprintf("user %s may not write %s. Put it into a directory of that user, such as one below /var/lib/weir", who, name)
}

// grant returns the command that gives this process, whose group is named, rights to a file.
func grant(name, group, rights string) string {
	if ours(name) { // the group's rights do not apply to the owner
		return fmt.Sprintf("chmod u+%s %s", rights, Quote(name))
	}
	return fmt.Sprintf("chgrp %s %s && chmod g+%s %[2]s", group, Quote(name), rights)
}

// serviceGroup is the group of the package's nodes.
const serviceGroup = "weir"

// groupOf returns the name of a file's group; "" where that cannot be seen.
func groupOf(name string) string {
	var is unix.Stat_t
	if unix.Stat(name, &is) != nil {
		return ""
	}
	g, err := user.LookupGroupId(fmt.Sprint(is.Gid))
	if err != nil {
		return ""
	}
	return g.Name
}

func ours(name string) bool {
	var is unix.Stat_t
	return unix.Stat(name, &is) == nil && int(is.Uid) == os.Geteuid()
}

// closedAbove returns the directory on the way to name that this process may not enter; "": there is none. It
// follows symbolic links, as certbot's files are.
func closedAbove(name string) string {
	_, err := filepath.EvalSymlinks(name)
	if stop, ok := errors.AsType[*fs.PathError](err); ok && errors.Is(err, fs.ErrPermission) {
		return filepath.Dir(stop.Path)
	}
	return ""
}

// identity returns this process's user and group as chown takes them: by name, or by number where they have none.
func identity() (who, group string) {
	who, group = strconv.Itoa(os.Geteuid()), strconv.Itoa(os.Getegid())
	if g, err := user.LookupGroupId(group); err == nil {
		group = g.Name
	}
	return userName(who), group
}

func userName(id string) string {
	if u, err := user.LookupId(id); err == nil {
		return u.Username
	}
	return id
}

// owner returns a remark on whose a file is; "" where that cannot be seen.
func owner(name string) string {
	info, err := os.Stat(name)
	if err != nil {
		return ""
	}
	return fmt.Sprintf(" (owner %s, mode %04o)", userName(fmt.Sprint(info.Sys().(*syscall.Stat_t).Uid)), info.Mode().Perm())
}

func absolute(name string) string {
	if abs, err := filepath.Abs(name); err == nil {
		return abs
	}
	return name
}

// Quote returns word as a shell needs it in a command that is printed for the operator to run.
func Quote(word string) string {
	if regexp.MustCompile(`^[\w@%+=:,./-]+$`).MatchString(word) {
		return word
	}
	return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
}
