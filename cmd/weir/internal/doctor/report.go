package doctor

import (
	"fmt"
	"slices"
	"strings"
)

// A Report is all findings.
type Report struct {
	Viewers   int64     `json:"viewers"`
	Configs   []string  `json:"configs"`
	Container bool      `json:"container"`
	Findings  []Finding `json:"findings"`
}

// Count returns how many findings have a status.
func (r *Report) Count(s Status) (n int) {
	for _, f := range r.Findings {
		if f.Status == s {
			n++
		}
	}
	return n
}

// String returns the report for people.
func (r *Report) String() string {
	var b strings.Builder
	configs := "without a config"
	if len(r.Configs) > 0 {
		configs = "with " + strings.Join(r.Configs, ", ")
	}
	fmt.Fprintf(&b, "This machine, for %d viewers, %s:\n\n", r.Viewers, configs)
	sysctls := false
	for _, f := range r.Findings {
		f.print(&b)
		sysctls = sysctls || slices.ContainsFunc(f.Fix, func(c string) bool { return strings.HasPrefix(c, "sysctl") })
	}
	fmt.Fprintf(&b, "\nProblems: %d. Notes: %d. Cannot tell: %d.\n", r.Count(Problem), r.Count(Note), r.Count(Unknown))
	if sysctls {
		b.WriteString("Root runs the commands. To keep a sysctl after a reboot, put NAME=VALUE into /etc/sysctl.d/99-local.conf.\n")
	}
	if r.Container {
		b.WriteString("This is a container. Its sysctls are set when it starts (docker run --sysctl, a pod's securityContext),\nand its host may have limits that cannot be seen from here.\n")
	}
	return b.String()
}

func (f *Finding) print(b *strings.Builder) {
	status := map[Status]string{OK: "ok", Note: "note", Problem: "PROBLEM", Unknown: "cannot tell"}[f.Status]
	fmt.Fprintf(b, "%-12s %s: %s\n", status, f.Check, f.Found)
	paragraph(b, f.Why)
	if f.OnHost {
		paragraph(b, "On the host:")
	}
	for _, command := range f.Fix {
		fmt.Fprintf(b, "%s    %s\n", indent, command)
	}
	paragraph(b, f.Advice)
}

// How the text below a finding is set.
const (
	indent = "             "
	width  = 100
)

func paragraph(b *strings.Builder, text string) {
	line := ""
	for word := range strings.FieldsSeq(text) {
		if line != "" && len(indent)+len(line)+len(word) > width {
			fmt.Fprintln(b, indent+line[1:])
			line = ""
		}
		line += " " + word
	}
	if line != "" {
		fmt.Fprintln(b, indent+line[1:])
	}
}
