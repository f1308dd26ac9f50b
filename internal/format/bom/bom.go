// Package bom skips the byte order mark of UTF-8 in text that weir serves or sniffs, such as playlists.
//
// It promises to copy nothing, so offsets into the text still hold. Package textfile decodes the files of operators.
package bom

// Mark is U+FEFF in UTF-8. Windows tools write it, and players ignore it.
const Mark = "\uFEFF"

// Has reports whether a text begins with the mark.
func Has[T string | []byte](text T) bool {
	return len(text) >= len(Mark) && string(text[:len(Mark)]) == Mark
}

// Trim returns a text without the mark at its start.
func Trim[T string | []byte](text T) T {
	if Has(text) {
		return text[len(Mark):]
	}
	return text
}
