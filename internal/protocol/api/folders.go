package api

import (
	"bytes"
	"context"
	"encoding/json"
	"net/http"
	"time"
)

// Paths about trees of files.
const (
	TreePath    = "/api/v1/vod-tree"
	FoldersPath = "/api/v1/vod-folders"
)

// MaxTreeBody limits the body of a request with a [TreeRequest] or with [Sidecars], in bytes.
const MaxTreeBody = 64 << 20

// A TreeRequest lists files that a client has, so that the origin says what they are.
type TreeRequest struct {
	Files []TreeFile `json:"files"`           // All files, including subtitles, images and .nfo files.
	Root  string     `json:"root,omitempty"`  // The name of the folder that has them, which may be that of a movie or a series.
	Loose bool       `json:"loose,omitempty"` // True if they were chosen one by one. They are then read like the files in vod.watch.
}

// A TreeFile is a file of a [TreeRequest].
type TreeFile struct {
	Path string `json:"path"` // Its path within the folder, with slashes.
	Size int64  `json:"size"` // Its size in bytes.
}

// A Tree says which files of a folder are videos.
type Tree struct {
	Videos  []TreeVideo   `json:"videos"`  // The files to start a job for, by their path.
	Ignored []IgnoredFile `json:"ignored"` // The files that are neither videos nor their sidecars, by their path.
}

// A TreeVideo is a file that becomes a video.
type TreeVideo struct {
	Path     string    `json:"path"`            // Its path within the folder.
	Film     string    `json:"film"`            // Its name in URLs, which may be taken.
	Details  Details   `json:"details"`         // What its path says of it.
	Sidecars []Sidecar `json:"sidecars"`        // The files that add to it.
	Doubt    string    `json:"doubt,omitempty"` // Why it may be a second file of another video.
}

// A SidecarKind says what a [Sidecar] adds to its video.
type SidecarKind string

// The kinds of sidecars.
const (
	SidecarSubtitles    SidecarKind = "subtitles"
	SidecarPoster       SidecarKind = "poster"
	SidecarNFO          SidecarKind = "nfo"
	SidecarSeriesPoster SidecarKind = "series_poster"
	SidecarSeriesNFO    SidecarKind = "series_nfo"

	SidecarBackdrop       SidecarKind = "backdrop"
	SidecarSeriesBackdrop SidecarKind = "series_backdrop"
)

// A Sidecar is a file that lies beside a video and adds to it.
type Sidecar struct {
	Path  string      `json:"path"`                                                                               // Its path within the folder.
	Kind  SidecarKind `json:"kind" enum:"subtitles,poster,nfo,series_poster,series_nfo,backdrop,series_backdrop"` // What it adds.
	Label string      `json:"label,omitempty"`                                                                    // The words that give the language and role of subtitles, such as de.forced.
	Data  string      `json:"data,omitempty"`                                                                     // In a request: its bytes in base64.
}

// Sidecars are those of a [TreeVideo], with their data. They replace all that the video had.
type Sidecars struct {
	Fingerprint string    `json:"fingerprint"`    // That of the job, or of the job that made the title.
	File        string    `json:"file,omitempty"` // The name of the video's file, which is its title if nothing gives another.
	Details     Details   `json:"details"`        // They win over the file's tags, and an .nfo file wins over them.
	Sidecars    []Sidecar `json:"sidecars"`       // The files.
}

// SidecarNotes say what the origin has left out of [Sidecars].
type SidecarNotes struct {
	Notes []string `json:"notes"` // Each names a file and the reason. A job that is under way may add more to its own notes.
}

// An IgnoredFile is a file or folder that weir does not use.
type IgnoredFile struct {
	Folder  string `json:"folder,omitempty" enum:"library,watch"` // The key of vod that names its folder.
	Path    string `json:"path"`                                  // Its path within that folder.
	Reason  string `json:"reason"`                                // Why it is not used.
	Problem bool   `json:"problem,omitempty"`                     // True if the operator probably wants it used.
}

// Folders says what an origin has made of vod.library and vod.watch.
type Folders struct {
	Folders []Folder      `json:"folders"`          // Those that its config names.
	Ignored []IgnoredFile `json:"ignored"`          // What it ignores in them: the problems first, and then by path.
	Total   int           `json:"total"`            // How many ignored files match, on all pages.
	Doubts  []Doubt       `json:"doubts,omitempty"` // Up to 200 videos that may be there twice.
}

// MaxDoubts bounds the doubts of [Folders].
const MaxDoubts = 200

// A Doubt is a file that weir takes, although it may be a second file of another video.
type Doubt struct {
	Path   string `json:"path"`   // Its path within the library.
	Film   string `json:"film"`   // Its name in URLs.
	Reason string `json:"reason"` // Which file it resembles.
}

// A Folder is vod.library or vod.watch, as the origin has last read it.
type Folder struct {
	Folder    string    `json:"folder" enum:"library,watch"` // The key of vod that names it.
	Dir       string    `json:"dir"`                         // Its path on the origin.
	Published int       `json:"published"`                   // How many of its files are videos.
	Waiting   int       `json:"waiting"`                     // How many have a job, or wait for one.
	Ignored   int       `json:"ignored"`                     // How many files and folders are ignored.
	Problems  int       `json:"problems"`                    // How many of those are problems.
	Scanned   time.Time `json:"scanned,omitzero"`            // When the origin last read all of it.
	Took      Seconds   `json:"took,omitzero"`               // How long that took.
	Error     string    `json:"error,omitempty"`             // Why it cannot be read now.
}

// Folders returns the origin's folders. query may select among the ignored files.
func (c *Client) Folders(ctx context.Context, query string) (a Folders, err error) {
	_, err = c.request(ctx, http.MethodGet, FoldersPath+"?"+query, nil, &a)
	return a, err
}

// SetSidecars gives sidecars to the job of a video, or to the title. It may take any time while it advances.
func (c *Client) SetSidecars(ctx context.Context, film string, s Sidecars) (a SidecarNotes, err error) {
	body, err := json.Marshal(s)
	if err == nil {
		err = c.put(ctx, jobPath(film)+"/sidecars", "application/json", bytes.NewReader(body), int64(len(body)), &a)
	}
	return a, err
}
