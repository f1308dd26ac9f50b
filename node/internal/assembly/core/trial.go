package core

import (
	"weir/internal/base/problem"
	"weir/internal/transport/outside"
)

// trialWarnings says that the node is a trial copy, if it is.
func trialWarnings() problem.List {
	if !outside.IsClosed() {
		return nil
	}
	return problem.List{problem.New(problem.TrialCopy, "", "this is a trial copy, which reaches nothing outside itself: it pushes to no output, "+
		"opens no provider's input, sends no alert and copies no snapshot. To make it production, run weir promote, and restart")}
}
