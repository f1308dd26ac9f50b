package lineup

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"hash/crc32"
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

// IsStoredImage reports whether a path is that of a poster or a backdrop that is stored with a video.
func IsStoredImage(path string) bool {
	switch path[len(DirOf(path)):] {
	case "poster.jpg", "series.jpg", "backdrop.jpg", "series-backdrop.jpg":
		return strings.HasPrefix(path, "/vod/")
	}
	return false
}

// An ImageDigest stands for the URL or the path of a programme's image. The zero value stands for none.
type ImageDigest [8]byte

// DigestOfImage returns the digest of a URL or a path, which may be "".
func DigestOfImage(image string) ImageDigest {
	if image == "" {
		return ImageDigest{}
	}
	sum := sha256.Sum256([]byte(image))
	return ImageDigest(sum[:])
}

// A ProgrammeImage names the image of a programme. Its path says where that is in the EPG, so origins find each of
// millions without an index.
type ProgrammeImage struct {
	Channel uint32 // the [ChannelSum] of its name
	At      uint32 // a time at which the programme is on, in Unix seconds
	Digest  ImageDigest
}

// ChannelSum returns what stands for a channel in the paths of its programmes' images. Two channels may share it.
func ChannelSum(name string) uint32 { return crc32.ChecksumIEEE([]byte(name)) }

// Path returns where origins and edges serve the image.
func (i ProgrammeImage) Path() string {
	id := binary.BigEndian.AppendUint32(make([]byte, 0, imageIDBytes), i.Channel)
	id = binary.BigEndian.AppendUint32(id, i.At)
	return ImageDir + hex.EncodeToString(append(id, i.Digest[:]...))
}

// ParseProgrammeImage undoes [ProgrammeImage.Path]. It also takes the path of any other image, which then names no programme.
func ParseProgrammeImage(path string) (_ ProgrammeImage, ok bool) {
	id, err := hex.DecodeString(strings.TrimPrefix(path, ImageDir))
	if err != nil || !IsImage(path) {
		return ProgrammeImage{}, false
	}
	return ProgrammeImage{binary.BigEndian.Uint32(id), binary.BigEndian.Uint32(id[4:]), ImageDigest(id[8:])}, true
}
