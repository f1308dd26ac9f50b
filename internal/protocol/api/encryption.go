package api

import (
	"context"
	"net/http"
	"net/url"
	"time"
)

// EncryptionPath lists what is encrypted. all, channels/NAME, videos/NAME or series/NAME follows it.
const EncryptionPath = "/api/v1/encryption"

// NoEncryption is the value of the setting encryption that leaves a title in the clear.
const NoEncryption = "none"

// The values of [Encryption.Source].
const (
	ByDefault    = "default"
	ByFile       = "file"
	ByFormerFile = "former_file"
	ByAPI        = "api"
	BySeries     = "series"
	ByPart       = "part"
)

// An Encryption says how a channel, a video, a series or all of them are encrypted.
type Encryption struct {
	Kind       string `json:"kind" enum:"all,channels,videos,series"`                // What it is about.
	Name       string `json:"name,omitempty"`                                        // Which one. Without it, this is the default of the kind.
	Encryption string `json:"encryption" enum:"none,cbcs,cenc,cbcs-cenc,aes-128"`    // What is in force.
	Own        string `json:"own,omitempty" enum:"none,cbcs,cenc,cbcs-cenc,aes-128"` // What the API has set for it, if anything.
	// What has decided: a default, its entry in a config file, such an entry that was deleted, the API, its series, or a
	// protected channel or video whose media it has.
	Source  string `json:"source" enum:"default,file,former_file,api,series,part"`
	From    string `json:"from,omitempty"`    // That series, channel or video, such as "channel news".
	Problem string `json:"problem,omitempty"` // Why it cannot be encrypted, and so is not served.
	Absent  bool   `json:"absent,omitempty"`  // The catalogue has nothing of this name now. The setting holds for it later.
	Version string `json:"version"`           // It differs after each change by the API, and is "0" without a setting of its own.
}

// Encryptions is a list of what is encrypted.
type Encryptions struct {
	Titles []Encryption `json:"titles"` // The defaults that are not none, and the channels and videos that differ from their default.
	Total  int          `json:"total"`  // How many match, on all pages.
}

// An EncryptionRequest sets the encryption of something.
type EncryptionRequest struct {
	Encryption string `json:"encryption" enum:"none,cbcs,cenc,cbcs-cenc,aes-128"` // The scheme.
	Version    string `json:"version,omitempty"`                                  // With an outdated one, the request gets 409 changed.
}

// A ContentKey says what a key encrypts. The API never has the key itself.
type ContentKey struct {
	ID     string    `json:"id"`                              // Its key ID, as a UUID.
	Scheme string    `json:"scheme" enum:"cbcs,cenc,aes-128"` // The one scheme that it is used in.
	Tracks []string  `json:"tracks"`                          // The types of tracks that have it: AUDIO, SD, HD and UHD.
	Vendor bool      `json:"vendor,omitempty"`                // It is from drm.key_server.
	From   time.Time `json:"from,omitzero"`                   // From when a channel's segments have it, within the list.
	Until  time.Time `json:"until,omitzero"`                  // Until when they do, if that is known yet.
}

// ContentKeys is a list of the keys of a channel or a video.
type ContentKeys struct {
	Keys []ContentKey `json:"keys"` // By scheme, and then by date. A clear title has none.
}

// ContentKeys returns the keys that a channel or a video has now and will have next. kind is channels or videos.
func (c *Client) ContentKeys(ctx context.Context, kind, name string) (a ContentKeys, err error) {
	_, err = c.request(ctx, http.MethodGet, EncryptionPath+"/"+kind+"/"+url.PathEscape(name)+"/keys", nil, &a)
	return a, err
}

// Encryptions returns all that is encrypted.
func (c *Client) Encryptions(ctx context.Context) (a Encryptions, err error) {
	_, err = c.request(ctx, http.MethodGet, EncryptionPath, nil, &a)
	return a, err
}

// SetEncryption sets the encryption of something, or with "" takes its setting back. The kind all has no name.
func (c *Client) SetEncryption(ctx context.Context, kind, name, scheme string) (a Encryption, err error) {
	path := EncryptionPath + "/" + kind
	if name != "" {
		path += "/" + url.PathEscape(name)
	}
	if scheme == "" {
		_, err = c.request(ctx, http.MethodDelete, path, nil, &a)
	} else {
		_, err = c.request(ctx, http.MethodPut, path, EncryptionRequest{Encryption: scheme}, &a)
	}
	return a, err
}
