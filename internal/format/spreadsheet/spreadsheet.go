// Package spreadsheet keeps texts in CSV files from being taken for formulas.
//
// It promises that no part of a marked text is one, at whichever separator a spreadsheet splits its line.
package spreadsheet

import (
	"regexp"
	"strings"
)

// Mark stands before what a spreadsheet has to take as text.
const Mark = "'"

var (
	// innerFormula matches a formula within a text. A spreadsheet that splits lines at semicolons or tabs, as in much of
	// Europe, starts a cell there, and ignores the quotes around the text.
	innerFormula = regexp.MustCompile(`([;\t\r\n])(['" ]*[=+@＝＋－＠-])`)
	innerMark    = regexp.MustCompile(`([;\t\r\n])'(['" ]*[=+@＝＋－＠-])`)
)

// Text returns the cell for a text.
func Text(text string) string {
	if IsFormula(text) {
		return Mark + MarkInner(text)
	}
	return MarkInner(text)
}

// IsFormula reports whether a text starts like one.
func IsFormula(text string) bool {
	return text != "" && strings.ContainsRune("=+-@\t\r＝＋－＠", []rune(text[:min(len(text), 3)])[0])
}

// MarkInner marks the formulas that follow a separator within a text.
func MarkInner(text string) string { return replaceInner(text, innerFormula, "$1'$2") }

// UnmarkInner undoes [MarkInner].
func UnmarkInner(cell string) string { return replaceInner(cell, innerMark, "$1$2") }

func replaceInner(text string, what *regexp.Regexp, with string) string {
	if !strings.ContainsAny(text, ";\t\r\n") {
		return text
	}
	return what.ReplaceAllString(text, with)
}
