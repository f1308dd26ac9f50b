package lineup

import (
	"crypto/sha256"
	"fmt"
)

// An origin serves its XMLTV also in parts, so that an edge which has one version fetches only what the next one changes.
const (
	PartsDir    = "/catalog/xmltv/"
	OutlinePath = PartsDir + "outline.json"
)

// An Outline is the XMLTV of an origin, with a checksum in the place of each channel's programmes. It has the entity tag
// of that XMLTV.
type Outline struct {
	Head string `json:"head"` // all before the first programme, with the lines of the channels
	Runs []Run  `json:"runs"` // in the order of the text
	Foot string `json:"foot"`
}

// A Run stands for the lines of all programmes of one channel.
type Run struct {
	GuideID string `json:"id"`
	Size    int64  `json:"size"` // in bytes
	CRC     uint32 `json:"crc"`  // as in gzip, so that an origin computes it from those of its pieces
}

// Path returns where an origin has the [RunText], for as long as its XMLTV has that.
func (r Run) Path() string {
	id := sha256.Sum256([]byte(r.GuideID))
	return fmt.Sprintf("%s%x-%d-%08x.json", PartsDir, id[:8], r.Size, r.CRC)
}

// A RunText has the lines of a [Run].
type RunText struct {
	XMLTV string `json:"xmltv"`
}
