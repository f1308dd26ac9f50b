package encoder

import (
	"weir/encoder/input"
	"weir/encoder/internal/hlsinput"
)

// A sourceMemory is what the readings of an input have learned of its source, for the next one to start with. It has
// no lock: readings follow each other, and feed.run uses it only between them.
type sourceMemory struct {
	found  input.Listing    // what FFmpeg listed last
	finite bool             // the source is a file, whatever its URL says
	played bool             // an HLS source that FFmpeg reads was live, or read to its end
	hls    *hlsinput.Source // of an input by HTTP; it knows where to continue
	whole  response         // the last one without a declared length that has ended
}

// listing returns the streams that FFmpeg has to be started for. The caller does not change them.
func (m *sourceMemory) listing() *input.Listing { return &m.found }

func (m *sourceMemory) noteListing(l input.Listing) { m.found = l }

// needsRecode reports whether the source has a track that FFmpeg has to convert.
func (m *sourceMemory) needsRecode() bool { return m.found.Recode }

// noteResponse records whether the source's server sends a file of media.
func (m *sourceMemory) noteResponse(isFile bool) { m.finite = isFile }

// noteExit records what an FFmpeg that read the source had listed. err is nil if it reached the end.
func (m *sourceMemory) noteExit(kind input.Kind, l *input.Listing, err error) {
	m.finite = m.finite || l.Finite
	wasLive := len(l.Streams) > 0 && !l.Finite
	if kind == input.HLS && (err == nil || wasLive) {
		m.played = true
	}
}

func (m *sourceMemory) noteWhole(r response) { m.whole = r }
func (m *sourceMemory) lastWhole() response  { return m.whole }

func (m *sourceMemory) isFinite() bool  { return m.finite }
func (m *sourceMemory) wasPlayed() bool { return m.played }

// continueHLS has the source of an earlier reading go on with the address and the client of a fresh one, or else keeps
// the fresh one.
func (m *sourceMemory) continueHLS(fresh *hlsinput.Source) {
	if m.hls == nil {
		m.hls = fresh
	}
	m.hls.Address, m.hls.Client, m.hls.Warn = fresh.Address, fresh.Client, fresh.Warn
}

// hlsSource returns nil unless weir has requested the input by HTTP.
func (m *sourceMemory) hlsSource() *hlsinput.Source { return m.hls }

// forgetHLS makes the next reading start at the live edge.
func (m *sourceMemory) forgetHLS() { m.hls = nil }
