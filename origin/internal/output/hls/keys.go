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
		key.URI = p.KeyURI
		if p.Scheme != media.AES128 {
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
			if s.KeyFormat != "com.apple.streamingkeydelivery" { // FairPlay's licence has the IV
				one.IV = key.IV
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

// addSession adds the tags by which players request licences while they load the media playlists, and learn where.
func addSession(m *playlist.Multivariant, p *media.Presentation) {
	for _, key := range p.Keys {
		m.SessionKeys = append(m.SessionKeys, *keyOf(key))
	}
	for _, s := range p.Systems {
		name := map[string]string{ // as in Encrypted Media Extensions
			"edef8ba9-79d6-4ace-a3c8-27dcd51d21ed": "com.widevine.alpha",
			"9a04f079-9840-4286-ab92-e65be0885f95": "com.microsoft.playready",
			"94ce86fb-07ff-4f43-adb8-93d2fa968ca2": "com.apple.fps",
		}[s.ID]
		for _, d := range []playlist.SessionDatum{{ID: "weir.licence." + name, Value: s.LicenseURL}, {ID: "weir.certificate." + name, Value: s.CertificateURL}} {
			if name != "" && d.Value != "" {
				m.SessionData = append(m.SessionData, d)
			}
		}
	}
}
