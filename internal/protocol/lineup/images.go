package lineup

import (
	"crypto/sha256"
	"encoding/hex"
	"strings"
)

// ImageDir has the logos and posters that origins have fetched, and those that were uploaded. They need no token.
const ImageDir = "/catalog/images/"

const imageIDBytes = 16

// ImagePath returns the path of an image, given its URL or, for an upload, its bytes.
func ImagePath(of string) string {
	sum := sha256.Sum256([]byte(of))
	return ImageDir + hex.EncodeToString(sum[:imageIDBytes])
}

// IsImage reports whether [ImagePath] may have returned a path.
func IsImage(path string) bool {
	id, ok := strings.CutPrefix(path, ImageDir)
	return ok && len(id) == 2*imageIDBytes && strings.Trim(id, "0123456789abcdef") == ""
}
