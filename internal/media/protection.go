package media

import (
	"context"
	"encoding/hex"
	"path"
	"time"
)

// A Scheme is a way to encrypt media, named as in the setting encryption.
type Scheme string

// The schemes. CBCS and CENC are those of ISO/IEC 23001-7, and AES128 is that of HLS for whole files.
const (
	Clear  Scheme = ""
	CBCS   Scheme = "cbcs"
	CENC   Scheme = "cenc"
	AES128 Scheme = "aes-128"
	// Both is a setting of titles, and no scheme of any file: they have CBCS in HLS and CENC in DASH, each with its own keys.
	Both Scheme = "cbcs-cenc"
)

// Each returns the schemes that files have under a setting, that of HLS first. It returns none for Clear, and for a setting
// of a later release.
func (s Scheme) Each() []Scheme {
	switch s {
	case Both:
		return []Scheme{CBCS, CENC}
	case CBCS, CENC, AES128:
		return []Scheme{s}
	}
	return nil
}

// A Policy returns the setting that holds for a title now. A title is a path such as /live/news or /vod/sintel. The
// policy is asked for each request of a viewer, and after an error nothing of the title is served.
type Policy func(ctx context.Context, title string) (Scheme, error)

// A TrackType is a class of tracks that can have a key of its own, named as in CPIX.
type TrackType string

// The track types.
const (
	AudioTrack TrackType = "AUDIO"
	SD         TrackType = "SD"
	HD         TrackType = "HD"
	UHD        TrackType = "UHD"
)

// The most pixels that a picture of a track type has.
const (
	MaxSDPixels = 1024 * 576
	MaxHDPixels = 1920 * 1088
)

// VideoType returns the type of a video track of that resolution. One of unknown resolution has the type that fewest may watch.
func VideoType(width, height int) TrackType {
	switch pixels := width * height; {
	case pixels <= 0 || pixels > MaxHDPixels:
		return UHD
	case pixels > MaxSDPixels:
		return HD
	}
	return SD
}

// A KeyID names a key in public.
type KeyID [16]byte

// String returns the ID as 32 hexadecimal digits.
func (id KeyID) String() string { return hex.EncodeToString(id[:]) }

// UUID returns the ID with hyphens, as DASH and CPIX write it.
func (id KeyID) UUID() string {
	s := id.String()
	return s[:8] + "-" + s[8:12] + "-" + s[12:16] + "-" + s[16:20] + "-" + s[20:]
}

// Protection says how segments are encrypted, and where players get the key. It holds no secret.
type Protection struct {
	Scheme Scheme
	KeyID  KeyID
	IV     [16]byte // of all segments under CBCS and AES128; under CENC each sample has its own

	// Rotation is how often the key is replaced, at its multiples since Unix time 0; 0: never.
	Rotation time.Duration

	// KeyURI returns the 16 bytes of one of weir's own keys, and LicenseURL responds to ClearKey's requests for it. Both
	// are names of files that every directory of the title has, so that they are relative to any playlist or MPD.
	KeyURI, LicenseURL string
	// Systems are the DRM systems that deliver a vendor's key. With any of them, KeyURI and LicenseURL do not count.
	Systems []System
}

// Mark returns what the name of an encrypted file has before its extension.
func (p *Protection) Mark() string { return "." + string(p.Scheme) + "-" + p.KeyID.String() }

// KeylessMark is in the place of the Mark in the name of an init segment that stays clear under AES128. The name with a
// key's Mark has the encrypted bytes, which earlier releases list.
const KeylessMark = "." + string(AES128) + "-clear"

// CutMark returns the name that a file of a protected title has in the clear, and its scheme and key. Any other name is
// returned as it is, with the scheme Clear.
func CutMark(name string) (clear string, scheme Scheme, id KeyID) {
	ext := path.Ext(name)
	stem := name[:len(name)-len(ext)]
	mark := path.Ext(stem)
	if mark == KeylessMark {
		return stem[:len(stem)-len(mark)] + ext, AES128, KeyID{}
	}
	if digits := len(mark) - hex.EncodedLen(len(id)); digits > len(".-") {
		_, err := hex.Decode(id[:], []byte(mark[digits:]))
		if p := (Protection{Scheme: Scheme(mark[1 : digits-1]), KeyID: id}); err == nil && p.Mark() == mark {
			return stem[:len(stem)-len(mark)] + ext, p.Scheme, id
		}
	}
	return name, Clear, KeyID{}
}

// EncryptionField names the setting in each response of a protected title. By it an edge tells them from what an origin
// sends that does not know the setting yet.
const EncryptionField = "Weir-Encryption"

// A System is the signalling of one DRM system for one key, as the key server has sent it.
type System struct {
	ID   string // a UUID in lower case, with hyphens
	PSSH []byte // the whole box, for init segments; nil: it has none
	DASH string // the well-formed XML within its ContentProtection element; "": MPDs do not name it

	LicenseURL, CertificateURL string // of the vendor; "": players have to know them

	URI, KeyFormat, KeyFormatVersions string // of its EXT-X-KEY; URI "": playlists do not name it
}

// A Key is a content key with what players are told of it.
type Key struct {
	Protection
	Secret [16]byte
}

// Keys are the keys of all titles. The same arguments give the same key for ever and on every origin, because names of
// segments contain its ID. A key never changes once it is returned. The methods are called for requests of viewers.
type Keys interface {
	// InUse returns the key for the segments of a track type whose KeyDate is date, and until when later segments
	// have it too; zero: for ever. Keys of all types change at the same dates. The date is zero for a title whose keys do not
	// rotate: a video or an asset.
	InUse(ctx context.Context, title string, scheme Scheme, kind TrackType, date time.Time) (key *Key, until time.Time, err error)
	// ByID returns the key with an ID if InUse has returned it for these arguments, and viewers may still have playlists
	// with it; else nil. It is for what has no date: init segments, and the segments of videos and assets.
	ByID(ctx context.Context, title string, scheme Scheme, kind TrackType, id KeyID) (*Key, error)
}

// keyLead is how long before its time a key comes into use. Keys change at whole seconds, where segments often start, and
// those of audio start up to a frame before or after those of video: they would get the new key a segment apart.
const keyLead = 377 * time.Millisecond

// KeyDate returns the date that decides which key the segment has.
func (s *Segment) KeyDate() time.Time { return s.Date.Add(keyLead) }
