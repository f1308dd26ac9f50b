// Package agerating reads age ratings as people and scrapers write them, such as FSK 12, US:PG-13 or Rated R.
//
// It promises the highest age where a text has several ratings, or a letter that countries use differently.
package agerating

import (
	"slices"
	"strconv"
	"strings"
	"unicode"
)

// Max is the highest age that a rating has.
const Max = 21

// Adult stands for the age of a title that is marked as adult. No age limit allows it.
const Adult = Max + 1

// Of returns the lowest age limit that allows a title with that rating and mark. It is 0 without a rating.
func Of(rating string, adult bool) int {
	if adult {
		return Adult
	}
	age, _ := Parse(rating)
	return age
}

// Stricter returns the rating with the higher age, or the first of two equal ones. Any rating is stricter than none.
func Stricter(first, second string) string {
	firstAge, firstRated := Parse(first)
	secondAge, secondRated := Parse(second)
	if first == "" || secondAge > firstAge || secondRated && !firstRated {
		return second
	}
	return first
}

// Text returns a rating with that age, such as 16+.
func Text(age int) string {
	if age == Adult {
		age = 18
	}
	return strconv.Itoa(age) + "+"
}

// slashed rewrites the ratings whose slash does not stand between two ratings.
var slashed = strings.NewReplacer("N/A", "", "U/A", "UA", "M/1", "1", "M/3", "3", "M/6", "6")

// Parse returns the age from which a rating allows a title. It reports false for a text without a rating, such as NR.
func Parse(text string) (age int, rated bool) {
	age = -1
	text = slashed.Replace(strings.ToUpper(text))
	for rating := range strings.FieldsFuncSeq(text, func(r rune) bool { return strings.ContainsRune("/,;|(", r) }) {
		age = max(age, ageOf(rating))
	}
	return max(age, 0), age >= 0
}

// ageOf returns the age of one rating in upper case, or -1.
func ageOf(rating string) int {
	rating, _, _ = strings.Cut(rating, " FOR ") // the MPA's reasons follow
	words := strings.FieldsFunc(rating, func(r rune) bool { return !unicode.IsLetter(r) })
	age := -1
	for digits := range strings.FieldsFuncSeq(rating, func(r rune) bool { return r < '0' || r > '9' }) {
		if n, err := strconv.Atoi(digits); err == nil && n <= Max {
			age = max(age, n)
		}
	}
	if age >= 0 && !slices.Contains(words, "NC") {
		return age
	}
	if age >= 0 { // NC-17 admits nobody of 17, whereas Singapore's NC16 admits those of 16
		return age + strings.Count(rating, "17")
	}
	switch strings.Join(words, " ") {
	case "ALL", "ALL AGES", "KR ALL", "O A", "FSK O A", "OHNE ALTERSBESCHRÄNKUNG", "ES A", "SPAIN A", "MX A", "DK A", "NO A":
		return 0
	case "MX B":
		return 12
	case "KEINE JUGENDFREIGABE":
		return 18
	}
	for _, word := range words {
		age = max(age, ageOfWord(word))
	}
	return age
}

func ageOfWord(word string) int {
	switch word {
	case "G", "TVG", "Y", "TVY", "U", "UC", "AL", "TP", "TOUS", "ATP", "APTA", "L", "LIVRE", "BTL":
		return 0
	case "PG", "TVPG":
		return 10
	case "UA":
		return 12
	case "M":
		return 15
	case "R", "MA", "TVMA", "MATURE", "RESTRICTED":
		return 17
	case "A", "AO", "X", "XXX", "RC", "III", "ADULT", "ADULTS", "SPIO":
		return 18
	}
	return -1
}
