package subscribers

import (
	"bytes"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"iter"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"weir/internal/format/textfile"
)

const (
	headerWithin = 50 // lines may stand before the header
	maxColumns   = 1000
)

// The fields that a column can have.
const (
	fieldName = iota
	fieldExternalID
	fieldPackages
	fieldPasses
	fieldExpires
	fieldStreams
	fieldMaxHeight
	fieldMaxBitrate
	fieldSuspended
	fieldNote
	fieldPassword
	fieldEnabled
	fieldAdminEnabled
	fieldStatus
	fieldCount
)

// isState reports whether a field can suspend a subscriber.
func isState(field int) bool {
	return field == fieldSuspended || field == fieldEnabled || field == fieldAdminEnabled || field == fieldStatus
}

// headings has the names of each field's column, as folded by foldHeading. Of several in one file, the first here counts.
var headings = [fieldCount][]string{
	fieldName: {"username", "login", "loginname", "user", "benutzername", "usuario", "name", "subscriber", "account", "accountname", "email",
		"userlogin", "customeremail", "emailaddress"},
	fieldExternalID: {"externalid", "billingid", "customerid", "clientid", "customernumber", "customerno", "accountid", "kundennummer", "userid", "id"},
	fieldPackages:   {"packages", "package", "bouquets", "bouquet", "plans", "plan", "tariff", "pakete", "paket"},
	fieldPasses:     {"passes"}, // a column pass has passwords
	fieldExpires: {"expires", "expiresat", "expireson", "expiry", "expirydate", "expdate", "exp", "expire", "expiredate", "expiration", "expirationdate",
		"validuntil", "validto", "validthrough", "paiduntil", "enddate", "ablaufdatum", "gültigbis", "until",
		"paidthrough", "paidthru", "paidto", "activeuntil", "subscriptionend", "subscriptionends", "subscriptionenddate", "currentperiodend", "periodend",
		"endsat", "endson", "nextduedate", "duedate", "renewaldate", "nextrenewal", "nextbillingdate", "nextpaymentdate", "enddatum", "vertragsende",
		"vencimento", "datadevencimento", "validade", "vencimiento", "fechadevencimiento", "caducidad", "datedefin", "datedexpiration", "scadenza",
		"expirebillingdate"},
	fieldStreams: {"streams", "maxstreams", "concurrentstreams", "maxconnections", "maxconnection", "maxcons", "connections", "maxsessions", "screens",
		"maxdevices", "devices"},
	fieldMaxHeight:    {"maxheight", "maxquality", "highestquality", "quality", "maxresolution", "resolution"},
	fieldMaxBitrate:   {"maxbitrate"},
	fieldSuspended:    {"suspended", "issuspended", "disabled", "blocked", "banned", "gesperrt"},
	fieldNote:         {"note", "notes", "adminnotes", "comment", "comments", "notiz"},
	fieldPassword:     {"plainpassword", "password", "pass", "passwd", "pwd", "passwort", "kennwort", "contraseña"},
	fieldEnabled:      {"enabled", "isenabled", "active", "isactive", "aktiv"},
	fieldAdminEnabled: {"adminenabled"}, // Xtream Codes has it beside enabled
	fieldStatus:       {"status", "subscriptionstatus", "accountstatus", "servicestatus", "customerstatus", "userstatus", "state", "estado", "statut", "stato"},
}

// foldHeading leaves the letters and digits of a heading, without a remark in brackets.
func foldHeading(text string) string {
	text, _, _ = strings.Cut(text, "(")
	return strings.Map(func(c rune) rune {
		if unicode.IsLetter(c) || unicode.IsDigit(c) {
			return unicode.ToLower(c)
		}
		return -1
	}, text)
}

// A sheet is a CSV file whose header was found.
type sheet struct {
	body        []byte // from the header on, in UTF-8
	skipped     int    // lines before the header
	comma       rune
	header      []string
	columns     [fieldCount]int // -1: the file has none
	rivals      []rival
	unread      []unreadColumn
	ignored     map[string]bool // by foldLabel
	showsOnline bool            // a column says who is watching now
	plain       bool            // the column of passwords is named plain_password
	warnings    []string
}

// A lineError is why a line of a file is refused.
type lineError struct {
	line int
	text string
}

func (p lineError) Error() string { return fmt.Sprintf("line %d: %s", p.line, p.text) }

// readSheet finds the encoding, the delimiter and the header of a file. The columns with these labels do not count.
func readSheet(file []byte, ignore []string) (*sheet, error) {
	ignored := map[string]bool{}
	for _, label := range ignore {
		ignored[foldLabel(shortHeading(label))] = true
	}
	text, legacy := asUTF8(file)
	if bytes.IndexByte(text, 0) >= 0 {
		return nil, lineError{1 + bytes.Count(text[:bytes.IndexByte(text, 0)], []byte("\n")), "this is not text: save the sheet as CSV UTF-8"}
	}
	var best *sheet
	most, skipped, rest := 0, 0, text
	for line := range bytes.Lines(text) {
		for _, comma := range ",;\t|" {
			s := &sheet{body: rest, skipped: skipped, comma: comma, ignored: ignored}
			s.header, _ = s.reader(line, true).Read() // a line that is no CSV is no header
			if n := s.findColumns(); n > most && s.columns[fieldName] >= 0 {
				best, most = s, n
			}
		}
		rest, skipped = rest[len(line):], skipped+1
		if skipped == headerWithin || most > 2 {
			break
		}
	}
	if best == nil {
		return nil, lineError{1, "the file has no header with a column name or username: add a first line such as name,password,expires,packages,streams"}
	}
	if legacy {
		best.warnings = append(best.warnings, "the file is not UTF-8, so it was read as Windows-1252: if it has letters of other than Western European languages, save it as CSV UTF-8")
	}
	return best, best.checkHeader()
}

// asUTF8 returns a file in UTF-8 with line feeds, and whether it had text in Windows-1252. It does not let the detector
// guess: names are no language, and a wrong guess would change logins and passwords.
func asUTF8(file []byte) (text []byte, legacy bool) {
	text = textfile.UTF8(file)
	if bytes.Count(text, []byte("\n"))*2 < bytes.Count(text, []byte("\r")) { // from a Mac
		text = bytes.ReplaceAll(bytes.ReplaceAll(text, []byte("\r\n"), []byte("\n")), []byte("\r"), []byte("\n"))
	}
	text = bytes.TrimSuffix(text, []byte("\x1a")) // copy on Windows ends joined files so
	if utf8.Valid(text) {
		return text, false
	}
	text, _ = textfile.Decode(text, textfile.Western) // nothing is guessed
	return text, true
}

func (s *sheet) reader(text []byte, lazy bool) *csv.Reader {
	r := csv.NewReader(bytes.NewReader(text))
	r.Comma, r.FieldsPerRecord, r.LazyQuotes, r.TrimLeadingSpace, r.ReuseRecord = s.comma, -1, lazy, s.comma != '\t', true
	return r
}

// findColumns returns how many fields the header has.
func (s *sheet) findColumns() (found int) {
	var folded []string
	for i, heading := range s.header[:min(len(s.header), maxColumns)] {
		if s.ignores(i) {
			heading = ""
		}
		folded = append(folded, foldHeading(heading))
	}
	for field, names := range headings {
		s.columns[field] = -1
		for _, name := range names {
			s.columns[field] = slices.Index(folded, name)
			if s.columns[field] >= 0 {
				found++
				break
			}
		}
	}
	return found
}

// checkHeader refuses a header by which the file could be misread, and warns of the columns that are not read.
func (s *sheet) checkHeader() error {
	for strings.TrimSpace(s.header[len(s.header)-1]) == "" {
		s.header = s.header[:len(s.header)-1]
	}
	if len(s.header) > maxColumns {
		return lineError{s.skipped + 1, fmt.Sprintf("a file may have %d columns: delete some", maxColumns)}
	}
	var unread []string
	for i, heading := range s.header {
		folded := foldHeading(heading)
		twin := slices.ContainsFunc(s.columns[:], func(c int) bool { return c >= 0 && foldHeading(s.header[c]) == folded })
		s.header[i] = shortHeading(heading)
		switch {
		case s.ignores(i) || slices.Contains(s.columns[:], i):
		case folded == "lastplayback": // an export has it, and only playbacks change it
		case twin:
			return lineError{s.skipped + 1, fmt.Sprintf("two columns are named %q: delete one", s.header[i])}
		case s.columns[fieldExpires] < 0 && strings.Contains(folded, "expir"), s.columns[fieldPassword] < 0 && strings.Contains(folded, "passw"):
			return lineError{s.skipped + 1, fmt.Sprintf("it is not clear what column %q is: name it expires, or password if it has the passwords themselves, or have it ignored (--ignore-columns)", s.header[i])}
		default:
			s.noteUnread(i, folded)
			if folded != "" && len(unread) < 50 {
				unread = append(unread, s.header[i])
			}
		}
	}
	s.plain = s.hasHeading(fieldPassword, "plainpassword")
	if len(unread) > 0 {
		s.warnings = append(s.warnings, "these columns are not read: "+strings.Join(unread, ", "))
	}
	return nil
}

// shortHeading returns a heading as messages quote it.
func shortHeading(text string) string { return fmt.Sprintf("%.40s", strings.TrimSpace(text)) }

// hasHeading reports whether a field's column has one of some folded names.
func (s *sheet) hasHeading(field int, names ...string) bool {
	return s.columns[field] >= 0 && slices.Contains(names, foldHeading(s.header[s.columns[field]]))
}

// A row has the trimmed cells of a line by their fields.
type row struct {
	line  int
	cells [fieldCount]string
	all   []string // by their columns
	alone bool     // only one of its cells has a value
}

// rows yields the rows below the header, without empty ones and repeated headers. An error is a [lineError].
func (s *sheet) rows() iter.Seq2[*row, error] {
	return func(yield func(*row, error) bool) {
		r := s.reader(s.body, false)
		var out row
		for first := true; ; first = false {
			start := r.InputOffset()
			cells, err := r.Read()
			if errors.Is(err, io.EOF) {
				return
			}
			if bad, ok := errors.AsType[*csv.ParseError](err); ok {
				out.line = s.skipped + bad.StartLine
				if !errors.Is(err, csv.ErrBareQuote) {
					yield(nil, lineError{out.line, `a cell that starts with " does not end with one: write "" for each " within it`})
					return // what follows cannot be told from that cell
				}
				cells, err = s.reader(s.body[start:r.InputOffset()], true).Read() // as in pa"ss or ="007"
			} else if err == nil {
				out.line, _ = r.FieldPos(0)
				out.line += s.skipped
			}
			if first {
				continue
			}
			has := false
			if err == nil {
				has, err = s.fill(&out, cells)
			}
			if err != nil && !yield(nil, lineError{out.line, err.Error()}) || err == nil && has && !yield(&out, nil) {
				return
			}
		}
	}
}

// fill reports whether a line has a subscriber.
func (s *sheet) fill(out *row, cells []string) (has bool, _ error) {
	filled, width, isHeader := 0, 0, len(s.header) > 1 && len(cells) >= len(s.header)
	for i := range cells {
		cells[i] = strings.TrimSpace(cells[i])
		if cells[i] != "" {
			filled, width = filled+1, i+1
		}
		isHeader = isHeader && (i >= len(s.header) || cells[i] == s.header[i])
	}
	switch {
	case filled == 0 || isHeader:
		return false, nil
	case width > len(s.header):
		return false, fmt.Errorf("it has %d cells, and the header has %d: put a cell with a %q in it into double quotes", width, len(s.header), s.comma)
	case len(cells) < len(s.header):
		return false, fmt.Errorf("it has %d cells, and the header has %d: complete the line, or delete it if it is no subscriber", len(cells), len(s.header))
	}
	for field, column := range s.columns {
		if column >= 0 {
			out.cells[field] = cells[column]
		}
	}
	out.all = cells
	out.alone = filled == 1 && len(s.header) > 1
	return true, nil
}
