// Package disks watches the directories of a node, and decides what their disks allow.
//
// It promises that the status, a restart and a start go by the same probe and the same rule, and that no caller waits
// for a disk longer than [SyncPatience]. [config.Outline] says which directories a node has, and which it can do without.
package disks

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"weir/internal/base/problem"
	"weir/internal/storage/disk"
	"weir/node/config"
)

// A Fault is a directory whose disk is not sound.
type Fault struct {
	config.Dir
	Result
}

// Faults are those of one node, in the order of its directories.
type Faults []Fault

// Judge returns the faults among the results of [Probe] for some directories.
func Judge(dirs []config.Dir, results []Result) (all Faults) {
	for i, dir := range dirs {
		if results[i].Condition != disk.Sound {
			all = append(all, Fault{dir, results[i]})
		}
	}
	return all
}

func (f Fault) isUnusable() bool  { return f.Condition >= f.Unusable }
func (f Fault) blocksStart() bool { return f.isUnusable() && f.Without == nil }
func (f Fault) hangs() bool       { return f.Condition == disk.Hanging }

func (all Faults) where(is func(Fault) bool) Faults {
	return slices.DeleteFunc(slices.Clone(all), func(f Fault) bool { return !is(f) })
}

// Blocking returns the faults with which the node cannot start.
func (all Faults) Blocking() Faults { return all.where(Fault.blocksStart) }

// Hanging returns the faults of disks that do not respond.
func (all Faults) Hanging() Faults { return all.where(Fault.hangs) }

// Optional returns the faults of the directories that a node can do without.
func (all Faults) Optional() Faults { return all.where(func(f Fault) bool { return f.Without != nil }) }

// LeftOut returns the faults of the directories that a node has to do without.
func (all Faults) LeftOut() Faults { return all.Optional().where(Fault.isUnusable) }

// Has reports whether the directory of a key is among them.
func (all Faults) Has(key string) bool {
	return slices.ContainsFunc(all, func(f Fault) bool { return f.Key == key })
}

// Worst returns the worst of their conditions.
func (all Faults) Worst() (worst disk.Condition) {
	for _, f := range all {
		worst = max(worst, f.Condition)
	}
	return worst
}

// Flags returns the flags that start a node without their directories.
func (all Faults) Flags() (flags []config.Flag) {
	for _, f := range all {
		flags = append(flags, f.Without...)
	}
	return flags
}

// Refusal returns why a restart would make things worse, or nil. Any disk that hangs is a reason, since Linux neither
// replaces nor ends a process while one of its threads waits for a disk.
func (all Faults) Refusal() error {
	if blocking := all.Blocking(); len(blocking) > 0 {
		return errors.New(blocking.String() + ", and the node would not serve again before that is repaired")
	}
	if hanging := all.Hanging(); len(hanging) > 0 {
		return errors.New(hanging.String() + ", and no new binary can take the node's place before that is repaired")
	}
	return nil
}

// String names each disk by its directories, and says what is wrong with it.
func (all Faults) String() string {
	var texts []string
	for _, same := range all.byCondition() {
		var paths, keys []string
		for _, f := range same {
			if !slices.ContainsFunc(paths, func(above string) bool { return isWithin(f.Path, above) }) {
				paths = append(paths, f.Path)
			}
			keys = appendNew(keys, f.Key)
		}
		verb := map[disk.Condition]string{disk.Full: "is full", disk.ReadOnly: "is read-only", disk.Hanging: "hangs"}[same[0].Condition]
		texts = append(texts, fmt.Sprintf("the disk of %s (%s) %s", sentence(paths), strings.Join(keys, ", "), cmp.Or(verb, "has failed ("+same[0].Cause+")")))
	}
	return strings.Join(texts, "; ")
}

// Warnings returns the problems of a node that runs, and has started without the directories of leftOut.
func (all Faults) Warnings(leftOut Faults) (list problem.List) {
	for _, same := range all.byCondition() {
		var unsaved []string
		for _, f := range same {
			unsaved = appendNew(unsaved, f.Keeps...)
		}
		text := fmt.Sprintf("%s, so the node cannot save %s", same, sentence(unsaved))
		switch {
		case len(same.Blocking()) > 0:
			text += ". Do not restart or stop it: it would not serve again before the disk is repaired"
		case len(same.Hanging()) > 0:
			text += ". Do not restart or stop it: its process cannot end before the disk is repaired"
		}
		list = append(list, problem.New(problem.DiskUnwritable, same[0].Condition.String(), text))
	}
	for _, f := range leftOut {
		if !all.Has(f.Key) {
			list = append(list, problem.Newf(problem.DirectoryUnused, f.Key,
				"the node has started without %s (%s), whose disk was %v and works again: restart the node to use it", f.Path, f.Key, f.Condition))
		}
	}
	return list
}

// byCondition groups the faults, the worst first.
func (all Faults) byCondition() (groups []Faults) {
	for c := disk.Hanging; c > disk.Sound; c-- {
		if same := all.where(func(f Fault) bool { return f.Condition == c }); len(same) > 0 {
			groups = append(groups, same)
		}
	}
	return groups
}

func isWithin(path, dir string) bool {
	rest, err := filepath.Rel(dir, path)
	return err == nil && filepath.IsLocal(rest)
}

func appendNew(list []string, words ...string) []string {
	for _, word := range words {
		if !slices.Contains(list, word) {
			list = append(list, word)
		}
	}
	return list
}

// sentence joins words as in "a, b and c".
func sentence(words []string) string {
	if last := len(words) - 1; last > 0 {
		return strings.Join(words[:last], ", ") + " and " + words[last]
	}
	return strings.Join(words, "")
}
