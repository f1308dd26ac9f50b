package subscribers

import (
	"errors"
	"slices"
	"strings"
)

// A system that has nothing to say about a former customer leaves a cell empty, so such a cell opens nothing.

// isBlank reports whether a cell has no value, however a system writes that.
func isBlank(cell string) bool {
	text, _ := readText(cell)
	return slices.Contains([]string{"", "-", "null", `\n`, "none", "n/a"}, strings.ToLower(text))
}

// lacksDate reports whether a cell of an expiry has neither a date, nor a word such as never.
func lacksDate(cell string) bool {
	text, _ := readText(cell)
	return isBlank(cell) || text == "0" || text == "-1" || strings.HasPrefix(text, "0000-00-00")
}

// checkBlanks returns the problem of a row whose empty cell would turn old, which may be nil, into a more open e.
func (im *importer) checkBlanks(row *row, old, e *entry) error {
	t := e.terms.Value()
	blank := func(field int) bool { return im.columns[field] >= 0 && isBlank(row.cells[field]) }
	// In weir's own files and in those of Xtream Codes, an empty cell is known to stand for no end.
	mayHaveEnded := old == nil && !t.suspended && !im.hasHeading(fieldExpires, "expires", "expdate")
	if im.columns[fieldExpires] >= 0 && lacksDate(row.cells[fieldExpires]) && !im.endless && (mayHaveEnded || old != nil && old.expires != 0) {
		return im.about(row.line, fieldExpires, errors.New("it has no date, so the subscription would never end: "+
			"write a date or never, or have such cells mean never (--expires never)"))
	}
	var was terms
	if old != nil {
		was = old.terms.Value()
	}
	for field := range fieldCount {
		switch {
		case !isState(field) || !blank(field) || t.suspended:
		case was.suspended && !row.allows():
			return im.about(row.line, field, errors.New("it is empty, and would lift their suspension: write active if it should, or have the column ignored (--ignore-columns)"))
		case old == nil && field != fieldSuspended && (field != fieldStatus || !row.allows()):
			return im.about(row.line, field, errors.New("it is empty, and would let them watch: write active or suspended, or have the column ignored (--ignore-columns)"))
		}
	}
	limited := [fieldCount]bool{fieldStreams: was.streams != 0, fieldMaxHeight: was.maxHeight != 0, fieldMaxBitrate: was.maxBitrate != 0}
	for field, has := range limited {
		if has && blank(field) {
			return im.about(row.line, field, errors.New("it is empty, and would lift their limit: write unlimited if it should, or have the column ignored (--ignore-columns)"))
		}
	}
	return nil
}

// allows reports whether a cell of the row says that its subscriber is not suspended.
func (r *row) allows() bool {
	for field := range fieldCount {
		if suspends, stated := r.suspends(field); isState(field) && stated && !suspends {
			return true
		}
	}
	return false
}
