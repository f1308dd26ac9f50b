// Package directory is how origins tell edges which origin has which live channel.
//
// It promises that edges need nothing else to follow a channel: of two placements of one channel in one fleet, the one
// with the higher generation is the later.
package directory

import (
	"encoding/json"
	"strings"
	"time"

	"weir/internal/base/cowmap"
	"weir/internal/protocol/rights"
	"weir/internal/protocol/watermark"
)

// Path is where an origin's listener for viewers serves its [Directory] as JSON. That names hidden titles, and is only for edges.
const Path = "/-/directory"

// GenerationField is the header field in which an origin of a fleet names the generation that a response of a live
// channel belongs to.
const GenerationField = "Weir-Generation"

// NoAccessField has the reason in the 403 by which an origin refuses a client itself, whatever that has requested.
// [Server.Withhold] sends it too.
const NoAccessField = "Weir-No-Access"

// A Directory is what one origin knows. It is never changed, only replaced.
type Directory struct {
	// Fleet identifies the fleet's database. It is "" for an origin that is alone or in a pair, which lists its own channels.
	Fleet    string                `json:"fleet,omitempty"`
	Self     string                `json:"self,omitempty"` // the name of the origin that responds
	Channels cowmap.Map[Placement] `json:"channels"`

	Encrypted Encrypted `json:"encrypted,omitempty"`
	Unsure    bool      `json:"unsure,omitempty"` // the origin does not know yet what is encrypted

	Rights         *rights.Rules   `json:"rights,omitempty"`         // nil: the origin does not know them yet
	RightsVersions rights.Versions `json:"rights_versions,omitzero"` // nil: likewise

	Settings *Settings `json:"settings,omitempty"` // nil: the service has none

	Watermarks *SealedCodeKey     `json:"watermarks,omitempty"` // nil: nothing was ever marked, or the origin does not know the key yet
	CodeKey    *watermark.CodeKey `json:"code_key,omitempty"`   // COMPAT(1.2): such an origin sends this instead

	Reports bool `json:"reports,omitempty"` // COMPAT(1.2): always true, since such an edge posts its reports only then

	Removed Removed `json:"removed,omitempty"` // lately, at this origin; edges revoke their links to those titles
}

// Removed says when titles were removed, by paths such as /live/news.
type Removed map[string]time.Time

// Settings are those of the service that concern edges.
type Settings struct {
	Document json.RawMessage `json:"document"`
	Proofs   [][]byte        `json:"proofs,omitempty"` // its HMACs, by each secret of subscribers that counts
}

// Encrypted has the schemes of the defaults, /live/ and /vod/, and of the titles that differ from theirs, such as /live/news.
type Encrypted map[string]string

// Of returns the scheme of the title that a path belongs to; "": it is clear.
func (e Encrypted) Of(path string) string {
	for _, area := range [...]string{"/live/", "/vod/"} {
		if rest, ok := strings.CutPrefix(path, area); ok {
			name, _, _ := strings.Cut(rest, "/")
			if scheme, ok := e[path[:len(area)+len(name)]]; ok {
				return scheme
			}
			return e[area]
		}
	}
	return ""
}

// A Placement says where a channel is published. Outside a fleet it is empty.
type Placement struct {
	Generation uint64   `json:"generation,omitempty"` // rises with each move
	Origins    []string `json:"origins,omitempty"`    // one, or the two of a pair; none: the channel waits for an origin
	Former     []string `json:"former,omitempty"`     // had the generation before, and may still have its media
}

// MoveTime is how long after the directory has changed an edge expects a channel to be still on its way.
const MoveTime = 20 * time.Second

// A Position is what an edge has learned of a channel from the directories of its origins.
type Position struct {
	Fleet      string
	Generation uint64    // the highest
	Moved      time.Time // when the edge learned of that; zero: it knew no earlier one
}

// Channel returns the live channel that a path belongs to; "": none.
func Channel(path string) string {
	rest, live := strings.CutPrefix(path, "/live/")
	name, _, within := strings.Cut(rest, "/")
	if !live || !within {
		return ""
	}
	return name
}
