package rehearsal

import (
	"errors"
	"fmt"
	"os"
	"regexp"
	"strconv"
	"strings"
	"syscall"

	"weir/internal/protocol/api"
	"weir/internal/protocol/subscriber"
)

// A rehearsal's head is the subscriber weir-rehearsal-N, who reserves that number and says where the rehearsal runs. Its
// viewers are weir-rehearsal-N-0000001 and so on. Numbers are used again, since each name leaves a record behind.
//
// A subscriber is a rehearsal's only if both their name and their note have these forms.
const namePrefix = subscriber.RehearsalName

var (
	namePattern = regexp.MustCompile(`^(` + namePrefix + `\d+)(-\d+)?$`)
	notePattern = regexp.MustCompile(`^` + subscriber.RehearsalNote + ` \(run (\w+)\)(?:\nMachine: (.*)\nProcess: (\d+) in (\S+))?`)
)

func headName(number int) string { return namePrefix + strconv.Itoa(number) }

// viewerName returns names that sort as their numbers do.
func viewerName(head string, n int) string { return fmt.Sprintf("%s-%07d", head, n+1) }

func viewerNote(run string) string { return subscriber.RehearsalNote + " (run " + run + ")" }

func headNote(run string) string {
	host, _ := os.Hostname() // it only helps an operator to find the machine
	return fmt.Sprintf("%s\nMachine: %s\nProcess: %d in %s", viewerNote(run), host, os.Getpid(), processSpace())
}

// A subscriberTag is what the name and the note of a test subscriber say.
type subscriberTag struct {
	head, run string
	isHead    bool

	// Only of a head.
	machine string
	pid     int
	space   string
}

func tagOf(s *api.Subscriber) (m subscriberTag, isTest bool) {
	name, note := namePattern.FindStringSubmatch(s.Name), notePattern.FindStringSubmatch(s.Note)
	if name == nil || note == nil {
		return m, false
	}
	pid, _ := strconv.Atoi(note[3]) // 0: there is none
	return subscriberTag{head: name[1], run: note[1], isHead: name[2] == "", machine: note[2], pid: pid, space: note[4]}, true
}

const unknownSpace = "unknown"

// processSpace returns a text that two processes have in common only if an ID means the same process to both. A host's
// name would not do, since containers and cloned machines share theirs.
func processSpace() string {
	boot, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	if err != nil {
		return unknownSpace
	}
	namespace, err := os.Readlink("/proc/self/ns/pid")
	if err != nil {
		return unknownSpace
	}
	return strings.TrimSpace(string(boot)) + "/" + namespace
}

// hasDied reports whether the rehearsal is known to have run on this machine, in a process that is gone.
func (m subscriberTag) hasDied() bool {
	if m.pid <= 0 || m.space == unknownSpace || m.space != processSpace() {
		return false
	}
	return errors.Is(syscall.Kill(m.pid, 0), syscall.ESRCH) || isZombie(m.pid)
}

// isZombie reports whether a process has ended, and its parent has not waited for it yet.
func isZombie(pid int) bool {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	return err == nil && strings.Contains(string(status), "\nState:\tZ")
}
