package subscribers

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

// A rival is a further column with a name of a field that decides who may watch. It has to agree with the one that is read.
type rival struct{ field, column int }

// maxRivals is more than there are such headings.
const maxRivals = 50

// noteUnread notes what a column that is not read says about the others. Fields such as the name have no rivals, since
// their headings often stand for different things in one file.
func (s *sheet) noteUnread(column int, folded string) {
	s.showsOnline = s.showsOnline || folded == "online"
	for _, field := range [...]int{fieldPassword, fieldExpires, fieldSuspended, fieldEnabled} {
		if s.columns[field] >= 0 && len(s.rivals) < maxRivals && slices.Contains(headings[field], folded) {
			s.rivals = append(s.rivals, rival{field, column})
			return
		}
	}
	s.unread = append(s.unread, unreadColumn{column: column, harmless: isHarmless(folded) || s.isRegion(folded), words: map[string]bool{}})
}

// contradiction returns the problem of a row whose columns disagree, or nil. Each of its fields can be read.
func (im *importer) contradiction(row *row) error {
	for _, r := range im.rivals {
		if im.differ(r.field, row.cells[r.field], row.all[r.column]) {
			return lineError{row.line, fmt.Sprintf("the columns %q and %q differ: have the one ignored that should not count (--ignore-columns)",
				im.header[im.columns[r.field]], im.header[r.column])}
		}
	}
	allows, suspends := im.opposed(row)
	if allows >= 0 && suspends >= 0 {
		return lineError{row.line, fmt.Sprintf("column %q lets them watch, and column %q suspends them: delete the one that means something else, such as open connections",
			im.header[im.columns[allows]], im.header[im.columns[suspends]])}
	}
	if im.showsOnline && row.cells[fieldEnabled] == "0" && im.hasHeading(fieldEnabled, "active") {
		return im.about(row.line, fieldEnabled, errors.New("beside a column Online it may count open connections: delete it, or name it enabled if 0 suspends"))
	}
	return nil
}

// differ reports whether a rival's cell has another value than the cell that is read. What cannot be read may be one.
func (im *importer) differ(field int, cell, other string) bool {
	if other == "" || isNull(other) {
		return false
	}
	switch field {
	case fieldExpires:
		date, _ := im.calendar.read(cell)
		otherDate, err := im.calendar.read(other)
		day, _, _ := strings.Cut(date, "T")
		otherDay, _, _ := strings.Cut(otherDate, "T")
		return err != nil || day != otherDay
	case fieldPassword:
		return cell != other && !looksHashed(other)
	}
	suspends, _ := readSuspended(field, cell)
	otherSuspends, err := readSuspended(field, other)
	return err != nil || otherSuspends != suspends && (otherSuspends || field == fieldEnabled) // who is not banned may still be disabled
}

// opposed returns a field that lets a row's subscriber watch and one that suspends them; one is -1 if there is no such
// pair. Switches such as enabled, admin_enabled and banned are independent, and each can suspend. A status sums them up.
func (im *importer) opposed(row *row) (allows, suspends int) {
	allows, suspends = -1, -1
	for _, field := range [...]int{fieldAdminEnabled, fieldSuspended, fieldEnabled} {
		if off, stated := row.suspends(field); stated && off {
			suspends = field
		} else if stated {
			allows = field
		}
	}
	switch off, stated := row.suspends(fieldStatus); {
	case stated && !off:
		return fieldStatus, suspends
	case stated && suspends < 0:
		return allows, fieldStatus
	case !stated && allows == fieldEnabled && suspends == fieldSuspended && !im.hasHeading(fieldSuspended, "banned", "blocked"):
		return allows, suspends
	}
	return -1, -1
}

// suspends reports whether a field about suspension suspends, and whether its cell says either.
func (r *row) suspends(field int) (suspends, stated bool) {
	cell := r.cells[field]
	if cell == "" || isNull(strings.ToUpper(cell)) || strings.EqualFold(cell, "expired") {
		return false, false
	}
	suspends, err := readSuspended(field, cell)
	return suspends, err == nil
}

// saysExpired returns the field whose cell has the state expired, or -1.
func (r *row) saysExpired() int {
	for field, cell := range r.cells {
		if isState(field) && strings.EqualFold(cell, "expired") {
			return field
		}
	}
	return -1
}

// checkExpired returns why the status expired does not fit an end in Unix seconds, or nil.
func checkExpired(expires int64) error {
	const vague = 48 * time.Hour // a date may lack its time of day and its zone
	switch {
	case expires == 0:
		return errors.New("it says expired, and there is no date: give the date in a column expires, or write suspended")
	case time.Until(time.Unix(expires, 0)) > vague:
		return errors.New("it says expired, and the date is in the future: correct the date or the order of day and month, or write suspended")
	}
	return nil
}
