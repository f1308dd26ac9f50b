package encrypt

import (
	"bytes"
	"context"
	"crypto/aes"
	"crypto/cipher"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"io"
	"net/http"
	"path"
	"slices"
	"strings"

	"weir/internal/base/loadcache"
	"weir/internal/format/cmaf"
	"weir/internal/media"
	"weir/internal/transport/web"
	"weir/origin/internal/response"
)

const (
	maxFile   = 128 << 20 // bytes of a segment: it is encrypted in memory
	smallFile = 32 << 10  // bytes that a response may hold for as long as its client takes
)

// Open implements [media.Source].
func (s *source) Open(ctx context.Context, track, name string) (media.File, error) {
	if _, scheme, _ := media.CutMark(name); scheme == media.Clear && isExtra(name) {
		return s.openExtra(ctx, track, name)
	}
	f, data, err := s.read(ctx, track, name)
	if err != nil {
		return media.File{}, err
	}
	f.Body = web.Bytes(data)
	if len(data) > smallFile {
		f.Body = s.sending.Body(s.dir+"/"+track+"/"+name, data, func(ctx context.Context) ([]byte, error) {
			_, data, err := s.read(ctx, track, name)
			return data, err
		})
	}
	return f, nil
}

// read returns a segment, its key frame, a part or an init segment: the file without a body, and its bytes.
func (s *source) read(ctx context.Context, track, name string) (none media.File, _ []byte, _ error) {
	clear, scheme, id := media.CutMark(name)
	clear, isKeyFrame := cutKeyFrameMark(clear)
	isInit := strings.HasPrefix(name, media.InitPrefix)
	if scheme != media.Clear && scheme != s.scheme || isKeyFrame && (isInit || scheme == media.Clear) {
		return none, nil, s.refuse(name)
	}
	f, err := s.openClear(ctx, track, clear)
	if err != nil {
		return none, nil, err
	}
	body := f.Body
	defer body.Close()
	if f.Segment.Tags.Encrypted() || strings.Count(f.Segment.Ext, ".") > 1 || isKeyFrame && f.Whole != nil { // no segment has two marks
		return none, nil, s.refuse(name)
	}
	asked := *s
	asked.quiet = scheme == media.Clear // of a clear name only the refusal counts
	tracks, kind, err := asked.inspect(ctx, track, &f.Segment)
	var key *media.Key
	create := func() ([]byte, error) { return s.encrypt(ctx, track, clear, &f, key, isKeyFrame) }
	switch {
	case err != nil:
	case (kind == "") != (scheme == media.Clear):
		err = s.refuse(name)
	case isInit && mayStayClear(tracks) && name == marked(clear, media.KeylessMark):
		create = func() ([]byte, error) { return s.keylessInit(ctx, track, &f) }
	case kind != "":
		key, err = s.keyFor(ctx, &f.Segment, name, kind, id)
	}
	if err != nil {
		return none, nil, err
	}
	data, err := cached(ctx, s.files, s.dir+"/"+track+"/"+name, create)
	if err != nil {
		return none, nil, err
	}
	if key != nil {
		f.Segment.Ext, f.Segment.Location = key.Mark()+f.Segment.Ext, nil
	}
	if isKeyFrame {
		f.Segment.Ext = media.KeyFrameMark + f.Segment.Ext
	}
	f.Body, f.Whole, f.Header = nil, nil, response.MediaHeader(f.Header.Get("Content-Type"), name)
	return f, data, nil
}

// cached returns the bytes that c has for a name, or else those that create returns.
func cached(ctx context.Context, c *loadcache.Cache, name string, create func() ([]byte, error)) ([]byte, error) {
	return loadcache.Compute(ctx, c, name, func() ([]byte, int64, error) {
		data, err := create()
		return data, int64(cap(data)), err
	})
}

// refuse refuses a name that is not listed under the title's scheme.
func (s *source) refuse(name string) error {
	return refusal(reasonClear, "%s is encrypted (encryption: %s), and does not list %s: load its playlist again", s.title, s.setting, response.Quote(name))
}

// isExtra reports whether a name is that of subtitles, chapters or a picture.
func isExtra(name string) bool {
	return slices.Contains([]string{".vtt", ".webvtt", ".json", ".jpg", ".jpeg", ".png", ".webp"}, strings.ToLower(path.Ext(name)))
}

// openExtra opens a file that stays clear. It goes by the content too, since a folder may give any name to its media.
func (s *source) openExtra(ctx context.Context, track, name string) (media.File, error) {
	f, err := s.whole.Open(ctx, track, name)
	if err != nil {
		return f, err
	}
	large := f.Body.Len() > smallFile
	data, err := sniff(ctx, f.Body, smallFile)
	if err != nil {
		return media.File{}, err
	}
	if is := http.DetectContentType(data); !strings.HasPrefix(is, "text/") && !slices.Contains([]string{"image/jpeg", "image/png", "image/webp"}, is) {
		return media.File{}, s.refuse(name)
	}
	if large {
		return s.whole.Open(ctx, track, name)
	}
	f.Body = web.Bytes(data)
	return f, nil
}

// keylessInit returns the bytes of an init segment that stays clear. A folder may name a file with samples as one.
func (s *source) keylessInit(ctx context.Context, track string, f *media.File) ([]byte, error) {
	data, err := s.clearInit(ctx, track, f.Segment.Init)
	if err != nil {
		return nil, err
	}
	if data, err = cmaf.WithoutSamples(data); err != nil {
		return nil, s.cannot(track, fmt.Errorf("%s: %w", f.Segment.Init.Name, err))
	}
	return data, nil
}

// keyFor returns the key with an ID if a segment is listed with it. An init segment, which has no samples and no date, can
// be had with any key that its track has had.
func (s *source) keyFor(ctx context.Context, seg *media.Segment, name string, kind media.TrackType, id media.KeyID) (key *media.Key, err error) {
	if strings.HasPrefix(name, media.InitPrefix) || !s.rotates() {
		key, err = s.keys.ByID(ctx, s.title, s.scheme, kind, id)
	} else {
		key, _, err = s.key(ctx, kind, seg.KeyDate())
	}
	if err == nil && (key == nil || key.KeyID != id) {
		err = s.refuse(name)
	}
	return key, err
}

// encrypt returns the bytes of a file that has a clear name, encrypted unless key is nil. They end after the first key
// frame if onlyKeyFrame is set.
func (s *source) encrypt(ctx context.Context, track, name string, f *media.File, key *media.Key, onlyKeyFrame bool) (data []byte, err error) {
	if size := f.Body.Len(); size < 0 || size > maxFile {
		return nil, s.cannot(track, fmt.Errorf("a segment has more than %d MiB", maxFile>>20))
	}
	if _, stored := f.Body.(web.Drainer); stored { // live segments are in memory, and do not wait for slow storage
		size := f.Body.Len()
		if err := s.reading.Acquire(ctx, size); err != nil {
			return nil, err
		}
		defer s.reading.Release(size)
	}
	from := 0
	if key == nil || f.Whole == nil || s.scheme == media.AES128 {
		room := bytes.NewBuffer(make([]byte, 0, f.Body.Len()+aes.BlockSize))
		_, err = web.Copy(ctx, room, f.Body, 0)
		data = room.Bytes()
	} else {
		data, err = head(ctx, f.Whole, f.Offset+f.Body.Len())
		from = int(f.Offset)
	}
	if err != nil || key == nil {
		return data, err
	}
	if s.scheme != media.AES128 {
		data, err = s.encryptSamples(ctx, track, name, &f.Segment, key, data, from)
	}
	if err == nil && onlyKeyFrame {
		data, err = s.throughKeyFrame(ctx, track, &f.Segment, data)
	}
	if err != nil {
		return nil, err
	}
	if s.scheme == media.AES128 {
		data = encryptWhole(data, key)
	}
	s.metrics.bytes.Add(float64(len(data)))
	return data, nil
}

// encryptSamples returns the bytes of a file from an offset on, under Common Encryption.
func (s *source) encryptSamples(ctx context.Context, track, name string, seg *media.Segment, key *media.Key, data []byte, from int) (_ []byte, err error) {
	e := cmaf.Encryption{Counter: s.scheme == media.CENC, KeyID: key.KeyID, Key: key.Secret, IV: key.IV}
	if strings.HasPrefix(name, media.InitPrefix) {
		data, err = e.Init(data, pssh(key))
	} else {
		var init []byte
		if init, err = s.clearInit(ctx, track, seg.Init); err != nil {
			return nil, err
		}
		// A directory and an epoch stand for one run of segments, which uses the IVs from a place of its own on.
		epoch, _, _ := strings.Cut(name, "-")
		place := sha256.Sum256([]byte(s.dir + "/" + track + "/" + epoch))
		e.FirstIV = binary.BigEndian.Uint64(place[:]) + seg.Number*cmaf.MaxSamples
		data, err = e.Segment(init, data, from)
	}
	if err != nil {
		return nil, s.cannot(track, fmt.Errorf("%s: %w", name, err))
	}
	return data, nil
}

// head returns the first bytes of a body in memory, without a copy if they lie together.
func head(ctx context.Context, b web.Body, n int64) ([]byte, error) {
	if p, _ := b.View(0); int64(len(p)) >= n {
		return p[:n], nil
	}
	p := make([]byte, n)
	_, err := io.ReadFull(web.NewReader(ctx, b, 0), p)
	return p, err
}

// sniff returns at most so many of the first bytes of a body, and closes it.
func sniff(ctx context.Context, b web.Body, most int64) ([]byte, error) {
	if b.Len() > most {
		b = web.Section(b, 0, most)
	}
	defer b.Close()
	return web.ReadAll(ctx, b, most)
}

// encryptWhole encrypts a file by the method AES-128 of HLS, which is CBC with the padding of PKCS #7. It takes over p.
func encryptWhole(p []byte, key *media.Key) []byte {
	padding := aes.BlockSize - len(p)%aes.BlockSize
	p = append(p, slices.Repeat([]byte{byte(padding)}, padding)...)
	block, _ := aes.NewCipher(key.Secret[:]) // its size is valid
	cipher.NewCBCEncrypter(block, key.IV[:]).CryptBlocks(p, p)
	return p
}

// pssh returns the boxes by which an init segment names its key to DRM systems.
func pssh(key *media.Key) (boxes []byte) {
	if len(key.Systems) == 0 {
		return cmaf.CommonPSSH(key.KeyID)
	}
	for _, s := range key.Systems {
		boxes = append(boxes, s.PSSH...)
	}
	return boxes
}
