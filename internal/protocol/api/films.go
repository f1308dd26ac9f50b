package api

import (
	"context"
	"net/http"
	"net/url"
	"strconv"
	"time"
)

// JobsPath lists the jobs that make films. A film's name follows it.
const JobsPath = "/api/v1/jobs"

// A Film is a video that was made from a file or from a ready-made HLS folder.
type Film struct {
	Name         string    `json:"film"`                    // Its name in URLs.
	Path         string    `json:"path"`                    // The path of its multivariant playlist.
	Version      string    `json:"version"`                 // It differs from that of every other title that had or will have this name.
	Title        string    `json:"title,omitempty"`         // The title that its source had.
	CatalogTitle string    `json:"catalog_title,omitempty"` // In a list that is searched or paged: the title that apps show.
	Image        string    `json:"image,omitempty"`         // In such a list: the URL or path of the poster that apps show.
	Hidden       bool      `json:"hidden,omitempty"`        // In such a list: apps do not list it.
	Series       string    `json:"series,omitempty"`        // In such a list: the title of its series.
	SeriesName   string    `json:"series_name,omitempty"`   // In such a list: the name of that series in paths.
	Duration     Seconds   `json:"duration"`                // How long it plays.
	Bytes        int64     `json:"bytes"`                   // The size of all its files.
	Renditions   []string  `json:"renditions"`              // The names of its renditions.
	Languages    []string  `json:"languages"`               // The languages of its tracks.
	Subtitles    []string  `json:"subtitles,omitempty"`     // The languages of its subtitles.
	Poster       bool      `json:"poster,omitempty"`        // True if it has poster.jpg beside its playlist.
	Made         time.Time `json:"made"`                    // When it was made.

	Encryption string `json:"encryption,omitempty" enum:"cbcs,cenc,cbcs-cenc,aes-128"` // How it is encrypted, if it is.
}

// A JobRequest starts the job that makes a video. The source is uploaded afterwards.
type JobRequest struct {
	Film  string `json:"film"`            // The title's name in URLs.
	File  string `json:"file,omitempty"`  // What messages call the source. The origin never opens this file.
	Size  int64  `json:"size"`            // The size of the source, in bytes.
	Title string `json:"title,omitempty"` // The title that apps show. The default is the one that the file states.
	// Any text that changes when the source does. A request with the fingerprint and the settings of an existing job
	// returns that job, so that its upload can resume.
	Fingerprint string `json:"fingerprint,omitempty"`
	Ladder      string `json:"ladder,omitempty"` // The renditions, such as 720p or 720p:3Mbit/s,360p. The default is vod.ladder.
	JobOptions
	Replace bool `json:"replace,omitempty"` // True replaces a title of that name, and its job.
	// How the title is encrypted. That is set before the job starts, and stays for the name. Without it, the name keeps its setting.
	Encryption string `json:"encryption,omitempty" enum:"none,cbcs,cenc,cbcs-cenc,aes-128"`
}

// A JobState is the step that a job is at, or how it ended.
type JobState string

// The states, in their order. A ready-made folder goes from queued to storing.
const (
	JobUploading  JobState = "uploading"
	JobQueued     JobState = "queued"
	JobProbing    JobState = "probing"
	JobEncoding   JobState = "encoding"
	JobAssembling JobState = "assembling"
	JobStoring    JobState = "storing"
	JobDone       JobState = "done"
	JobFailed     JobState = "failed"
	JobCancelled  JobState = "cancelled"
)

// Ended reports whether a job in this state does nothing more.
func (s JobState) Ended() bool { return s == JobDone || s == JobFailed || s == JobCancelled }

// A Job makes one video. A name has one job at a time.
type Job struct {
	Film        string `json:"film"`                  // The title's name in URLs.
	ID          string `json:"id"`                    // It distinguishes this job from others of the same name. Uploads need it.
	Origin      string `json:"origin,omitempty"`      // The origin of a fleet that has the job.
	File        string `json:"file"`                  // What messages call the source.
	Fingerprint string `json:"fingerprint,omitempty"` // That of its request, by which a client finds the upload of a file again.
	Path        string `json:"path"`                  // The path at which the title plays when the job is done.
	// The step that it is at, or how it ended. A ready-made folder goes from queued to storing.
	State      JobState `json:"state" enum:"uploading,queued,probing,encoding,assembling,storing,done,failed,cancelled"`
	Size       int64    `json:"size"`                 // The size of the source, or 0 if that is not known yet.
	Received   int64    `json:"received"`             // How many bytes of the source have arrived. An upload resumes from here.
	Progress   float64  `json:"progress"`             // The progress of the current step, from 0 to 1.
	Duration   Seconds  `json:"duration,omitzero"`    // How long the title plays.
	Speed      float64  `json:"speed,omitzero"`       // The speed of the encoding, in multiples of real time.
	Left       Seconds  `json:"left,omitzero"`        // The estimated time until all pieces are encoded.
	Pieces     int      `json:"pieces,omitzero"`      // The number of pieces that are encoded separately.
	PiecesDone int      `json:"pieces_done,omitzero"` // How many of them are done.
	Machines   []string `json:"machines,omitempty"`   // The machines that encode its pieces now.
	Notes      []string `json:"notes,omitempty"`      // Where the title differs from what was requested.
	Error      string   `json:"error,omitempty"`      // Why it failed.
	Kept       bool     `json:"kept,omitempty"`       // True if it has failed and a retry continues with its work.
	// True if it has failed because its title was changed or removed meanwhile. A retry then needs replace.
	Overtaken bool      `json:"overtaken,omitempty"`
	Added     time.Time `json:"added"`          // When it was added.
	Ended     time.Time `json:"ended,omitzero"` // When it ended.
}

// Jobs is a list of jobs.
type Jobs struct {
	Jobs  []Job `json:"jobs"`  // Those that are under way or have ended lately, oldest first or in the requested order.
	Total int   `json:"total"` // How many match, on all pages.
}

// VODNamePath is where an origin suggests a name.
const VODNamePath = "/api/v1/vod-name"

// A VODName is the name that weir vod add would give a file.
type VODName struct {
	Film string `json:"film"` // The name, which may be taken.
}

// FilmPath returns the path of a film's multivariant playlist.
func FilmPath(name string) string { return "/vod/" + name + "/index.m3u8" }

// AssetsAndFilms returns all assets and all films, by name.
func (c *Client) AssetsAndFilms(ctx context.Context) (a Assets, err error) {
	_, err = c.request(ctx, http.MethodGet, AssetsPath, nil, &a)
	return a, err
}

// VersionOf returns the version of a film or an asset.
func (c *Client) VersionOf(ctx context.Context, name string) (string, error) {
	var a struct{ Version string }
	_, err := c.request(ctx, http.MethodGet, AssetsPath+"/"+url.PathEscape(name), nil, &a)
	return a.Version, err
}

// RemoveVersion removes a film or an asset, unless it has another version.
func (c *Client) RemoveVersion(ctx context.Context, name, version string) error {
	_, err := c.request(ctx, http.MethodDelete, AssetsPath+"/"+url.PathEscape(name)+"?version="+url.QueryEscape(version), nil, nil)
	return err
}

// Jobs returns the jobs that are under way or ended lately, oldest first.
func (c *Client) Jobs(ctx context.Context) ([]Job, error) {
	var a Jobs
	_, err := c.request(ctx, http.MethodGet, JobsPath, nil, &a)
	return a.Jobs, err
}

// Job returns the job of a film.
func (c *Client) Job(ctx context.Context, film string) (a Job, err error) {
	_, err = c.request(ctx, http.MethodGet, jobPath(film), nil, &a)
	return a, err
}

// Submit starts a job, or returns the one that the same request started.
func (c *Client) Submit(ctx context.Context, r JobRequest) (a Job, err error) {
	_, err = c.request(ctx, http.MethodPost, JobsPath, r, &a)
	return a, err
}

// Retry has a job go on whose work was kept. With replace, it replaces the film that has the name now.
func (c *Client) Retry(ctx context.Context, film string, replace bool) (a Job, err error) {
	_, err = c.request(ctx, http.MethodPost, jobPath(film)+"/retry?replace="+strconv.FormatBool(replace), nil, &a)
	return a, err
}

// Cancel ends the job of a film, and removes its work.
func (c *Client) Cancel(ctx context.Context, film string) (a Job, err error) {
	_, err = c.request(ctx, http.MethodDelete, jobPath(film), nil, &a)
	return a, err
}

func jobPath(film string) string { return JobsPath + "/" + url.PathEscape(film) }
