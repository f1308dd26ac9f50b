package subscribers

import (
	"cmp"
	"context"
	"encoding/csv"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"time"

	"weir/internal/format/bom"
	"weir/internal/protocol/api"
	"weir/internal/protocol/subscriber"
)

// Limits of an import.
const (
	maxRows      = 2_000_000
	maxProblems  = 20       // that an error lists
	maxPasswords = 54 << 20 // bytes of generated passwords with their names and links: clients read 64 MiB of a response
)

// ImportOptions say how a CSV file is read.
type ImportOptions struct {
	DryRun    bool
	OnlyNew   bool   // a name that is taken is a mistake
	DateOrder string // dmy or mdy; "": as the file's dates show
	TimeZone  string // of dates that name none; "": UTC
	// IgnoreColumns has the headings or the numbers of columns that are not read, whatever they have.
	IgnoreColumns []string
	Expires       string // never: that is what a cell without a date means
}

// An importer turns the rows of a sheet into changes.
type importer struct {
	replica *replica
	writer  *writer
	editor  *editor
	feed    *Feed
	keys    *subscriber.Keys

	*sheet
	calendar
	dryRun, onlyNew, endless bool

	names, ids map[string]int // the lines that have them
	problems   []mistake
	edits      []edit
	passwords  strings.Builder
	result     api.SubscribersImport
	noPackage  int
	pastPasses int
	repeated   int // passwords that their subscribers have replaced
}

// Import adds the subscribers of a CSV file, and changes those that exist. A column that the file lacks changes nothing.
func (b *Bulk) Import(ctx context.Context, file []byte, o ImportOptions) (out api.SubscribersImport, err error) {
	im := &importer{replica: b.replica, writer: b.writer, editor: b.editor, feed: b.feed, keys: b.keys,
		calendar: calendar{order: o.DateOrder}, dryRun: o.DryRun, onlyNew: o.OnlyNew,
		endless: o.Expires == never, ids: map[string]int{}}
	if im.zone, err = time.LoadLocation(o.TimeZone); err != nil || o.TimeZone == "Local" {
		return out, api.Invalid("time_zone", "%.60q is not a zone, such as Europe/Berlin", o.TimeZone)
	}
	if o.DateOrder != "" && o.DateOrder != dayFirst && o.DateOrder != monthFirst {
		return out, api.Invalid("date_order", "must be dmy or mdy")
	}
	if o.Expires != "" && !im.endless {
		return out, errOnlyNever
	}
	if im.sheet, err = readSheet(file, o.IgnoreColumns); err != nil {
		im.refuse(err)
		return out, im.refusal()
	}
	// One import runs at a time, so that no two count on the same memory.
	rest, err := b.storeImport(ctx, func(ctx context.Context) ([]edit, error) {
		rows, err := im.checkMemory(ctx, b.memory)
		if err != nil {
			return nil, err
		}
		im.makeRoom(rows)
		im.survey()
		if len(im.names) > maxRows {
			return nil, im.refusal()
		}
		return im.plan(ctx)
	})
	if err != nil {
		return out, err
	}
	if rest != "" {
		im.result.Warnings = append(im.result.Warnings, rest)
	}
	return im.result, nil
}

// makeRoom sizes at once what has an item for each row.
func (im *importer) makeRoom(rows int64) {
	im.names = make(map[string]int, rows)
	if im.columns[fieldExternalID] >= 0 {
		im.ids = make(map[string]int, rows)
	}
	if !im.dryRun {
		im.edits = make([]edit, 0, rows)
	}
}

// A mistake is a problem with the first line that has it.
type mistake struct {
	lineError
	quoting string // its text with what the cell has, if that could be a password in the wrong column
	more    int    // how many further lines have it
}

// refuse notes a [mistake] or a [lineError].
func (im *importer) refuse(err error) {
	p, ok := errors.AsType[mistake](err)
	if !ok {
		p.lineError, _ = errors.AsType[lineError](err)
	}
	isSame := func(other mistake) bool { return cmp.Or(other.quoting, other.text) == cmp.Or(p.quoting, p.text) }
	if i := slices.IndexFunc(im.problems, isSame); i >= 0 {
		im.problems[i].more++
	} else if len(im.problems) <= maxProblems {
		im.problems = append(im.problems, p)
	}
}

func (im *importer) refusal() error {
	slices.SortStableFunc(im.problems, func(a, b mistake) int { return a.line - b.line })
	text := "nothing was imported:"
	var fields []api.FieldError
	for i, p := range im.problems {
		if i == maxProblems {
			text += "\nand more"
			break
		}
		if p.quoting != "" && (p.more > 0 || im.columns[fieldPassword] < 0) { // a password is one subscriber's
			p.text = p.quoting
		}
		if p.more > 0 {
			p.text += fmt.Sprintf(" (in %d lines)", p.more+1)
		}
		text, fields = text+"\n"+p.Error(), append(fields, api.FieldError{Field: fmt.Sprint("line ", p.line), Text: p.text})
	}
	return api.WithFields(api.Errorf(http.StatusBadRequest, "bad_csv", "%s", text), fields...)
}

// survey finds what only all rows together show: names that occur twice, the order of dates, digits that were cut off,
// and what the columns have that are not read.
func (im *importer) survey() {
	orders := map[string]int{} // a line that proves each
	lastField := 0             // that has proved one
	noteOrder := func(line, field int, date string) {
		if order := orderOf(date); order != "" && orders[order] == 0 {
			orders[order], lastField = line, field
		}
	}
	var long [fieldCount]struct{ line, zeros, others int }
	for row, err := range im.rows() {
		if err != nil {
			continue // plan reports it
		}
		name, _ := readText(row.cells[fieldName])
		if key := subscriber.Fold(name); im.names[key] != 0 && key != "" {
			im.refuse(lineError{row.line, fmt.Sprintf("line %d has the same name, and case does not count: delete or rename one", im.names[key])})
		} else {
			im.names[key] = row.line
			if len(im.names) > maxRows {
				im.refuse(lineError{row.line, fmt.Sprintf("a file may have %d subscribers: split it", maxRows)})
				return
			}
		}
		for i := range im.unread {
			im.unread[i].note(row.all[im.unread[i].column])
		}
		noteOrder(row.line, fieldExpires, row.cells[fieldExpires])
		passes, _ := splitPasses(row.cells[fieldPasses]) // plan reports it
		for _, pass := range passes {
			noteOrder(row.line, fieldPasses, pass.end)
		}
		for _, field := range [...]int{fieldName, fieldExternalID, fieldPassword} {
			if cell, l := row.cells[field], &long[field]; isCutOff(cell) {
				l.line, l.zeros = cmp.Or(l.line, row.line), l.zeros+len(cell)-15
			} else if len(cell) > 15 && isDigits(cell) {
				l.others++
			}
		}
	}
	if err := im.checkUnread(); err != nil {
		im.refuse(err)
	}
	for field, l := range long {
		if l.zeros > 1 && l.others == 0 {
			im.refuse(im.about(l.line, field, errors.New("a spreadsheet has replaced all but 15 digits by zeros: "+asText)))
		}
	}
	if day, month := orders[dayFirst], orders[monthFirst]; day != 0 && month != 0 {
		im.refuse(im.about(max(day, month), lastField, fmt.Errorf("line %d has the day first, and line %d the month: write all dates alike", day, month)))
	}
	for order := range orders {
		im.order = cmp.Or(im.order, order)
	}
}

// about returns the problem of a cell.
func (im *importer) about(line, field int, err error) error {
	return lineError{line, im.header[im.columns[field]] + ": " + err.Error()}
}

func (im *importer) plan(ctx context.Context) ([]edit, error) {
	generated := csv.NewWriter(&im.passwords)
	generated.UseCRLF = true
	for row, err := range im.rows() {
		var old, e *entry
		var password string
		if err == nil {
			old, e, password, err = im.read(row)
		}
		switch {
		case ctx.Err() != nil:
			return nil, context.Cause(ctx)
		case err != nil:
			im.refuse(err)
			if len(im.problems) > maxProblems {
				return nil, im.refusal()
			}
			continue
		case e == old:
			im.result.Unchanged++
			continue
		case old == nil:
			im.result.Added++
		default:
			im.result.Updated++
		}
		im.countAccess(old, e)
		if !im.dryRun && len(im.problems) == 0 {
			if err := im.writer.avoidDeadLink(ctx, old, e); err != nil {
				return nil, err
			}
			im.edits = append(im.edits, edit{old, e, im.onlyNew})
		}
		if password != "" {
			im.result.Generated++
			_ = generated.Write([]string{escape(e.name), password, im.feed.link(e)}) // it writes to memory
		}
	}
	generated.Flush()
	return im.finish()
}

// countAccess counts how a subscriber's access changes. old is nil for a new one.
func (im *importer) countAccess(old, e *entry) {
	now := time.Now()
	state, was := e.state(now), ""
	if old != nil {
		was = old.state(now)
	}
	if state == api.SubscriberSuspended && was != state {
		im.result.Suspended++
	}
	if state == api.SubscriberActive && was != state || e.mayWatch(now) && (old == nil || !old.mayWatch(now)) {
		im.result.Opened++
	}
	if state == api.SubscriberActive && e.expires == 0 && (was != state || old.expires != 0) {
		im.result.Endless++
	}
	if e.terms.Value().packages == "" {
		im.noPackage++
	}
}

func (im *importer) finish() ([]edit, error) {
	switch {
	case len(im.problems) > 0:
		return nil, im.refusal()
	case im.passwords.Len() > maxPasswords:
		return nil, api.Errorf(http.StatusRequestEntityTooLarge, "too_large", "nothing was imported: the %d generated passwords do not fit into one response, so split the file", im.result.Generated)
	case im.result.Generated > 0 && !im.dryRun:
		im.result.Passwords = bom.Mark + "name,password,link\r\n" + im.passwords.String()
	}
	if im.repeated > 0 {
		im.warnings = append(im.warnings, fmt.Sprintf("subscribers who have replaced the file's password by their own keep that, and the file has %d of them", im.repeated))
	}
	im.result.Warnings = im.warnings
	if im.noPackage > 0 {
		im.result.Warnings = append(im.warnings, fmt.Sprintf("subscribers without a package may watch nothing, and this import leaves %d without one", im.noPackage))
	}
	if im.pastPasses > 0 {
		im.result.Warnings = append(im.result.Warnings, fmt.Sprintf("passes whose end is in the past open nothing, and the new and changed lines have %d of those", im.pastPasses))
	}
	edits := im.edits
	im.edits, im.names, im.ids, im.sheet = nil, nil, nil, nil
	im.passwords.Reset()
	// The store inserts keys in order in linear time, and others in quadratic time.
	slices.SortFunc(edits, func(a, b edit) int { return strings.Compare(a.next.key, b.next.key) })
	return edits, nil
}

// footer matches the name in a line below a table.
var footer = regexp.MustCompile(`^(?i:(grand )?total|sum|summe|gesamt)\b`)

// read returns a row's subscriber before and after the import, and the password if it has generated one.
func (im *importer) read(row *row) (old, e *entry, generated string, err error) {
	name, req, field, err := im.request(row)
	if err != nil {
		return nil, nil, "", im.about(row.line, field, err)
	}
	if err := im.contradiction(row); err != nil {
		return nil, nil, "", err
	}
	old, _ = im.replica.find(name)
	if old != nil && im.onlyNew {
		return nil, nil, "", lineError{row.line, "a subscriber has this name already, and only_new is set"}
	}
	removeOtherPasses(req.Passes, old)
	if row.saysExpired() >= 0 && !*req.Suspended { // that lifts no suspension
		req.Suspended = nil
	}
	if old == nil && req.Password == nil { // else the name is free
		if _, marked := readText(row.cells[fieldName]); !marked && row.cells[fieldSuspended] == "" && (row.alone && strings.ContainsAny(name, " :#") || footer.MatchString(name)) {
			return nil, nil, "", lineError{row.line, `it looks like a total or a remark: delete the line, or write the name as ="NAME" if it is a subscriber`}
		}
		generated = subscriber.NewPassword()
		req.Password = &generated
	}
	if field := im.lostZeros(row, old); field >= 0 {
		return nil, nil, "", im.about(row.line, field, errors.New("weir has this number with zeros in front, which a spreadsheet has dropped: "+asText))
	}
	if im.editor.repeatsReplaced(old, req.Password) {
		im.repeated++
	}
	if e, err = im.editor.edited(old, name, &req); err != nil {
		p := mistake{lineError: lineError{row.line, api.FieldsOf(err)[0].Error()}}
		if missing, ok := errors.AsType[noPackageError](err); ok {
			p.quoting = api.FieldsOf(missing.named)[0].Error()
		}
		return nil, nil, "", p
	}
	if e != old {
		im.pastPasses += len(pastPasses(req.Passes, time.Now()))
	}
	if field := row.saysExpired(); field >= 0 && !e.terms.Value().suspended {
		if err := checkExpired(e.expires); err != nil {
			return nil, nil, "", im.about(row.line, field, err)
		}
	}
	if line := im.ids[e.externalID]; line != 0 && e != old {
		return nil, nil, "", lineError{row.line, fmt.Sprintf("line %d has the same ID: each subscriber needs their own", line)}
	} else if e.externalID != "" {
		im.ids[e.externalID] = row.line
	}
	return old, e, generated, im.checkBlanks(row, old, e)
}

// lostZeros returns the field whose digits are those of a stored value without its leading zeros, or -1.
func (im *importer) lostZeros(row *row, old *entry) int {
	if id := row.cells[fieldExternalID]; old != nil && id != old.externalID && isDigits(id) && id == strings.TrimLeft(old.externalID, "0") {
		return fieldExternalID
	}
	if password := row.cells[fieldPassword]; old != nil && isDigits(password) && !im.keys.Verify(old.name, password, old.hash) {
		for password = "0" + password; len(password) <= 16; password = "0" + password {
			if im.keys.Verify(old.name, password, old.hash) {
				return fieldPassword
			}
		}
	}
	for name := "0" + row.cells[fieldName]; old == nil && len(name) <= 16 && isDigits(name); name = "0" + name {
		if other, _ := im.replica.find(name); other != nil && im.names[name] == 0 {
			return fieldName
		}
	}
	return -1
}

// request reads the cells of a row. With an error it returns the field that has it.
func (im *importer) request(row *row) (name string, req api.SubscriberRequest, field int, err error) {
	for field, cell := range row.cells {
		if im.columns[field] < 0 {
			continue
		}
		var text string
		var n int64
		switch field {
		case fieldName:
			name, err = readExact(cell)
		case fieldPassword:
			text, err = readPassword(cell, im.plain)
			if text != "" {
				req.Password = &text
			}
		case fieldExternalID:
			text, err = readExact(cell)
			req.ExternalID = &text
		case fieldNote:
			text, _ = readText(cell)
			req.Note = &text
		case fieldPackages:
			req.Packages = new(readList(cell))
		case fieldPasses:
			req.Passes, err = im.readPasses(cell)
		case fieldExpires:
			text, err = im.calendar.read(cell)
			req.Expires = &text
		case fieldStreams:
			n, err = readNumber(cell)
			req.Streams = new(int(n))
		case fieldMaxHeight:
			n, err = readHeight(cell)
			req.MaxHeight = new(int(n))
		case fieldMaxBitrate:
			n, err = ParseBitrate(cell)
			req.MaxBitrate = &n
		default: // any of these columns suspends
			var suspended bool
			suspended, err = readSuspended(field, cell)
			req.Suspended = new(suspended || req.Suspended != nil && *req.Suspended)
		}
		if err != nil {
			return "", req, field, err
		}
	}
	return name, req, 0, nil
}
