package machine

import (
	"bytes"
	"maps"
	"os"
	"path/filepath"
	"time"
)

// IsStuck reports whether a thread of this process stays in one uninterruptible sleep for so long, as on a disk that
// hangs. Linux neither replaces nor ends such a process, and keeps all its sockets open. It returns at once if no thread
// sleeps so.
func IsStuck(patience time.Duration) bool {
	stuck := sleepers()
	for until := time.Now().Add(patience); len(stuck) > 0 && time.Now().Before(until); {
		time.Sleep(5 * time.Millisecond)
		now := sleepers()
		maps.DeleteFunc(stuck, func(thread, switches string) bool { return now[thread] != switches })
	}
	return len(stuck) > 0
}

// sleepers returns the threads in state D, each with its counts of context switches (proc_pid_status(5)).
func sleepers() map[string]string {
	all := map[string]string{}
	files, _ := filepath.Glob("/proc/self/task/*/status") // the pattern is valid
	for _, file := range files {
		text, _ := os.ReadFile(file) // the thread may have ended
		if _, switches, ok := bytes.Cut(text, []byte("\nvoluntary_ctxt_switches:")); ok && bytes.Contains(text, []byte("\nState:\tD")) {
			all[file] = string(switches)
		}
	}
	return all
}
