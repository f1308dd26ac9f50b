package lineup

import (
	"crypto/sha256"
	"fmt"
	"hash/crc32"
)

// An origin serves its XMLTV also in parts, so that an edge which has one version fetches only what the next one changes.
const (
	PartsDir    = "/catalog/xmltv/"
	OutlinePath = PartsDir + "outline.json"
)

// An Outline is the XMLTV of an origin, with a checksum in the place of each section. It has the entity tag of that XMLTV.
//
// Package ordered cuts the channels by their escaped IDs. The lines of each such group of channels are a section, and so
// are their programmes, if they have any. Two more have what stands before and after all that.
type Outline struct {
	Sections []Run `json:"sections"` // in the order of the text
}

// A Run stands for some lines in a row: a section, or all programmes of one channel.
type Run struct {
	GuideID string `json:"id,omitempty"` // "": it is a section
	Size    int64  `json:"size"`         // in bytes
	CRC     uint32 `json:"crc"`          // as in gzip, so that an origin computes it from those of its pieces
}

// Add extends a run by some lines.
func (r *Run) Add(lines []byte) {
	r.Size += int64(len(lines))
	r.CRC = crc32.Update(r.CRC, crc32.IEEETable, lines)
}

// Path returns where an origin has the [RunText], for as long as its XMLTV has that.
func (r Run) Path() string {
	id := sha256.Sum256([]byte(r.GuideID))
	return fmt.Sprintf("%s%x-%d-%08x.json", PartsDir, id[:8], r.Size, r.CRC)
}

// A RunText has the lines of a [Run]. A section with programmes has the run of each channel instead.
type RunText struct {
	XMLTV string `json:"xmltv,omitempty"`
	Runs  []Run  `json:"runs,omitempty"`
}
