package uploads

import "path"

// FFmpeg's playlist names a segment without its folder, wherever -hls_segment_filename puts it:
// what is pushed to seg/000.ts is listed as 000.ts, beside the playlist. If nothing is pushed to
// the paths that a playlist lists, and files of these names are all in one other folder, the
// channel takes that folder for the listed one: from then on it stores files that are pushed there
// under the paths that the playlist lists.

// Aliases map a folder that segments are pushed to, to the folder where playlists list them.
type Aliases map[string]string

// Resolve returns the path under which an upload to p is stored.
func (a Aliases) Resolve(p string) string {
	if len(a) == 0 {
		return p
	}
	if dir, ok := a[path.Dir(p)]; ok {
		return path.Join(dir, path.Base(p))
	}
	return p
}
