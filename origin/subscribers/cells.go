package subscribers

import (
	"errors"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"weir/internal/format/spreadsheet"
	"weir/internal/format/units"
)

var (
	// mangled matches what a spreadsheet makes of digits that it takes for a number: 1.23457E+11, 1234.0 and 1,234,567.
	mangled     = regexp.MustCompile(`^\d([.,]\d+)?[Ee]\+\d+$|^\d+[.,]00?$|^[1-9]\d{0,2}((,\d{3})+|(\.\d{3})+)$|^#{3,}$|^#(NAME\?|VALUE!|REF!|N/A)$`)
	wholeNumber = regexp.MustCompile(`^(\d+|\d{1,3}([,. '\x{a0}\x{202f}]\d{3})+)([.,]00?)?$`)
)

func isMangled(cell string) bool {
	return cell != "" && (cell[0] == '#' || isDigits(cell[:1])) && !isDigits(cell) && mangled.MatchString(cell)
}

// isCutOff reports whether a number has zeros behind the 15 digits that spreadsheets keep. That may be chance.
func isCutOff(cell string) bool {
	return len(cell) > 15 && isDigits(cell) && strings.Trim(cell[15:], "0") == ""
}

func isDigits(text string) bool {
	return text != "" && !strings.ContainsFunc(text, func(c rune) bool { return c < '0' || c > '9' })
}

// needsMark reports whether an export puts ' before a text. Else a spreadsheet would take it for a formula, or an import
// would not read it back.
func needsMark(text string) bool {
	text = strings.TrimLeft(text, "'")
	return spreadsheet.IsFormula(text) || isMangled(text) || isNull(text) || isCutOff(text)
}

func escape(text string) string {
	text = spreadsheet.MarkInner(text)
	if needsMark(text) {
		return spreadsheet.Mark + text
	}
	return text
}

// isNull reports whether a cell is what databases export for no value.
func isNull(cell string) bool { return cell == "NULL" || cell == `\N` }

// readText returns the text of a cell, and whether it was marked as text: by an export, or as ="007" for spreadsheets.
func readText(cell string) (text string, marked bool) {
	switch {
	case len(cell) >= 3 && strings.HasPrefix(cell, `="`) && strings.HasSuffix(cell, `"`):
		return cell[2 : len(cell)-1], true
	case strings.HasPrefix(cell, "'") && needsMark(cell):
		cell, marked = cell[1:], true
	case isNull(cell):
		return "", false
	}
	return spreadsheet.UnmarkInner(cell), marked
}

// asText ends the errors about digits that a spreadsheet has changed.
const asText = `export the file again, with this column formatted as text; if the value is right, write it as ="VALUE"`

// readExact returns a name, a password or an ID, which must be exactly as the other system has it.
func readExact(cell string) (string, error) {
	if isMangled(cell) {
		return "", errors.New("a spreadsheet has taken it for a number, and changed it: " + asText)
	}
	text, _ := readText(cell)
	return text, nil
}

// readPassword returns a password. plain: the column's name says that it has no hashes.
func readPassword(cell string, plain bool) (string, error) {
	switch {
	case !plain && looksHashed(cell):
		return "", errors.New("it is a hash by its looks, and weir needs the password itself: empty the column to have passwords generated, " +
			"or name it plain_password if these are the passwords")
	case len(cell) > 2 && strings.Trim(cell, "*•") == "":
		return "", errors.New("it is masked: export the passwords themselves, or empty the column to have passwords generated")
	case strings.Contains(cell, "'") && !strings.HasPrefix(cell, `="`): // no export has marked it
		return cell, nil
	}
	return readExact(cell)
}

// isNone reports whether a cell in lower case sets no limit.
func isNone(cell string) bool {
	return slices.Contains([]string{"", "0", "-", "-1", "null", `\n`, "none", "never", "unlimited", "no limit", "lifetime", "n/a", "∞"}, cell)
}

func readNumber(cell string) (int64, error) {
	if isNone(strings.ToLower(cell)) {
		return 0, nil
	}
	if strings.Contains(cell, "E+") || strings.Contains(cell, "e+") { // a limit loses nothing that matters in this form
		if n, err := strconv.ParseFloat(strings.Replace(cell, ",", ".", 1), 64); err == nil {
			cell = strconv.FormatFloat(n, 'f', -1, 64)
		}
		if !isDigits(cell) {
			return 0, errors.New("it is not a whole number")
		}
	}
	if !isDigits(cell) {
		m := wholeNumber.FindStringSubmatch(cell)
		if m == nil {
			return 0, errors.New("it is not a whole number")
		}
		cell = strings.NewReplacer(",", "", ".", "", " ", "", "'", "", "\u00a0", "", "\u202f", "").Replace(m[1])
	}
	n, err := strconv.ParseInt(cell, 10, 48)
	if err != nil {
		return 0, errors.New("the number is too large")
	}
	return n, nil
}

func readHeight(cell string) (int64, error) {
	cell = strings.ToLower(cell)
	// HD is 720 lines to some and 1080 to others.
	if lines, ok := map[string]int64{"sd": 576, "fhd": 1080, "full hd": 1080, "uhd": 2160, "4k": 2160}[cell]; ok {
		return lines, nil
	}
	n, err := readNumber(strings.TrimSuffix(cell, "p"))
	if err != nil {
		return 0, errors.New("it is not a number of lines, such as 720 or 1080p")
	}
	return n, nil
}

// ParseBitrate reads a bit rate, or a number of bits a second as a spreadsheet writes it.
func ParseBitrate(text string) (int64, error) {
	if n, err := readNumber(text); err == nil {
		return n, nil
	}
	n, err := units.ParseBitRate(text)
	if err != nil { // its text has the cell, which may be a password in the wrong column
		return 0, errors.New("it is not a bit rate, such as 3000000 or 2.5Mbit/s")
	}
	return n, nil
}

// readSuspended reports whether a cell of one of the fields about suspension suspends.
func readSuspended(field int, cell string) (bool, error) {
	switch strings.ToLower(cell) {
	case "", "null", `\n`, "active", "enabled", "expired", "trial", "trialing", "wc-active", "aktiv", "activo", "ativo", "actif", "attivo":
		return false, nil
	case "suspended", "disabled", "banned", "blocked", "inactive", "cancelled", "canceled", "terminated", "closed", "fraud", "unpaid", "paused",
		"on-hold", "wc-on-hold", "wc-cancelled", "gesperrt", "gekündigt", "inaktiv", "suspendido", "cancelado", "inactivo", "bloqueado", "suspenso",
		"inativo", "suspendu", "résilié", "inactif", "sospeso":
		return true, nil
	case "1", "1.0", "true", "t", "yes", "y", "x", "on", "ja", "wahr", "oui", "vrai", "si", "sí", "verdadero":
		if field != fieldStatus {
			return field == fieldSuspended, nil
		}
	case "0", "0.0", "false", "f", "no", "n", "off", "nein", "falsch", "non", "faux", "falso":
		if field != fieldStatus {
			return field != fieldSuspended, nil
		}
	}
	if field == fieldStatus { // 1 is active in some systems, and blocked in others
		return false, errors.New("it is neither active nor suspended: write one of those, or name the column enabled or suspended")
	}
	return false, errors.New("it is neither yes nor no")
}

// readList returns the names in a cell such as basic,sport or ["1","2"].
func readList(cell string) []string {
	text, _ := readText(cell)
	names := strings.FieldsFunc(text, func(c rune) bool { return strings.ContainsRune(",;|[]{}\"'\n", c) })
	return slices.DeleteFunc(names, func(name string) bool { return strings.TrimSpace(name) == "" })
}
