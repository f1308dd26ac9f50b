package hls

import (
	"encoding/hex"

	"weir/internal/media"
	"weir/playlist"
)

// keyOf returns the EXT-X-KEY tags for a protection; nil for none. With a vendor's systems there is no tag of the format
// identity, which would hand out the key.
func keyOf(p *media.Protection) *playlist.Key {
	if p == nil {
		return nil
	}
	key := playlist.Key{Method: "SAMPLE-AES", IV: "0x" + hex.EncodeToString(p.IV[:])}
	switch p.Scheme {
	case media.AES128:
		key.Method = "AES-128"
	case media.CENC: // "the IV attribute MUST NOT be present": HLSbis 4.4.4.4
		key.Method, key.IV = "SAMPLE-AES-CTR", ""
	}
	if len(p.Systems) == 0 {
		if key.URI = p.KeyURI; p.Scheme != media.AES128 {
			key.KeyFormat = "identity"
		}
		return &key
	}
	var all []playlist.Key
	for _, s := range p.Systems {
		if s.URI != "" {
			one := playlist.Key{Method: key.Method, URI: s.URI, KeyFormat: s.KeyFormat, KeyFormatVersions: s.KeyFormatVersions}
			if s.KeyFormat == "urn:uuid:"+s.ID {
				one.KeyID = "0x" + p.KeyID.String()
			}
			all = append(all, one)
		}
	}
	if len(all) == 0 { // players of HLS cannot get the key, and must not take the segments for clear
		return &playlist.Key{Method: key.Method, URI: "urn:uuid:" + p.KeyID.UUID(), KeyFormat: "urn:mpeg:dash:mp4protection:2011"}
	}
	all[0].Also = all[1:]
	return &all[0]
}
