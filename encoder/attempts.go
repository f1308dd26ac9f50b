package encoder

import "context"

// attempts tracks the readings of an input: whether one runs, and how the earlier ones ended. feed.mu guards it.
type attempts struct {
	open      bool                    // a reading runs
	cancel    context.CancelCauseFunc // ends the latest reading
	failed    int
	lastError string // "": frames have arrived since, or the input was closed
	over      bool   // the input is a file that was played to its end
}

// begin records the start of a reading, which cancel ends.
func (a *attempts) begin(cancel context.CancelCauseFunc) {
	a.open = true
	a.cancel = cancel
}

// abort makes the current reading end.
func (a *attempts) abort(why error) { a.cancel(why) }

// end records that the reading has ended.
func (a *attempts) end() { a.open = false }

// fail records that the last reading has failed.
func (a *attempts) fail(err error) {
	a.failed++
	a.lastError = err.Error()
}

// finish records that the last reading has played a file to its end.
func (a *attempts) finish() { a.over = true }

// forgetError ends the state of failing. The failures stay counted.
func (a *attempts) forgetError() { a.lastError = "" }

func (a *attempts) failures() (count int, lastError string) { return a.failed, a.lastError }

func (a *attempts) isOpen() bool    { return a.open }
func (a *attempts) isFailing() bool { return a.lastError != "" }
func (a *attempts) isOver() bool    { return a.over }
