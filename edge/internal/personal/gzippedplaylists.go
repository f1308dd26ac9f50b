package personal

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"hash/maphash"
	"strings"

	"weir/edge/internal/playlistio"
	"weir/internal/format/m3u8/rewrite"
	"weir/internal/transport/web"
	"weir/token"
)

// gzippedPlaylists remembers compressed playlists, each version once for all viewers with queries of the
// same length: the tokens of one issuer have only a few lengths. Long playlists are compressed in
// stretches, which versions share: if a playlist grows, only its end is compressed again.
type gzippedPlaylists struct {
	seed         maphash.Seed
	countGzipped func(bytes int) // counts the bytes that are compressed
	short        memo[gzippedKey, gzippedText]
	long         memo[gzippedKey, gzippedText]
	stretches    memo[gzippedKey, *rewrite.Stretch]
}

type gzippedKey struct {
	text  uint64
	query int // its length, or one of the constants below
}

type gzippedText struct {
	*rewrite.Zipped
	tag string // entity tag, if the text has variables and is the same for all viewers
}

const (
	variables     = -1 // each URI has the token by a variable, which the first lines define
	moreVariables = -2 // likewise, in lines that follow these
)

const (
	maxGzippedShort = 16 << 20 // bytes of short playlists that are remembered
	defaultGzipped  = 64 << 20 // likewise for long ones
	ShortBody       = 32 << 10 // bytes as upstream sent them; a compressed one may list a thousand segments
)

func newGzippedPlaylists(long int, gzipped func(bytes int)) *gzippedPlaylists {
	z := &gzippedPlaylists{seed: maphash.MakeSeed(), countGzipped: gzipped}
	z.short.maxBytes, z.long.maxBytes, z.stretches.maxBytes = maxGzippedShort, long, long
	return z
}

// get returns a playlist compressed for queries of n bytes, or with variables.
func (z *gzippedPlaylists) get(ctx context.Context, t *playlistio.Text, n int) (gzippedText, error) {
	text, ok := t.Digest(z.seed)
	if !ok {
		return z.compress(ctx, t, n)
	}
	m := &z.long
	if t.Body.Len() <= ShortBody {
		m = &z.short
	}
	return m.get(gzippedKey{text, n}, func() (gzippedText, int, error) {
		gzipped, err := z.compress(context.WithoutCancel(ctx), t, n) // the result is for other viewers, too
		if err != nil {
			return gzipped, 0, err
		}
		return gzipped, gzipped.Len(), nil
	})
}

func (z *gzippedPlaylists) compress(ctx context.Context, t *playlistio.Text, n int) (made gzippedText, err error) {
	var list []*rewrite.Stretch
	size := 0
	err = t.EachStretch(ctx, func(lines []byte, first, last bool) error {
		how := n
		if n == variables && !first {
			how = moreVariables
		}
		do := func() (*rewrite.Stretch, int, error) {
			z.countGzipped(len(lines))
			s, err := packStretch(lines, how)
			if err != nil {
				return nil, 0, err
			}
			return s, s.Len(), nil
		}
		var s *rewrite.Stretch
		var err error
		if first && last {
			s, _, err = do()
		} else {
			s, err = z.stretches.get(gzippedKey{maphash.Bytes(z.seed, lines), how}, do)
		}
		if err != nil {
			return err
		}
		size += s.Len()
		if size > playlistio.MaxTextBytes {
			return t.TooLongError("%d MiB with the token in each URI, gzipped", playlistio.MaxTextBytes>>20)
		}
		list = append(list, s)
		return nil
	})
	if err != nil {
		return gzippedText{}, err
	}
	made.Zipped = rewrite.Join(list...)
	if n == variables {
		sum := sha256.New()
		_, _ = web.Copy(ctx, sum, gzippedBody(made.Zipped, ""), 0)
		made.tag = `"` + hex.EncodeToString(sum.Sum(nil)[:12]) + `"`
	}
	return made, nil
}

var errNoVariables = errors.New("the playlist cannot use HLS variables")

func packStretch(lines []byte, how int) (*rewrite.Stretch, error) {
	switch how {
	case variables:
		text, ok := rewrite.Define(nil, lines, token.QueryName)
		if !ok {
			return nil, errNoVariables
		}
		return rewrite.Pack(text, nil, 0), nil
	case moreVariables:
		return rewrite.Pack(rewrite.DefineNext(nil, lines, token.QueryName), nil, 0), nil
	}
	var marks []rewrite.QuerySlot
	if how > 0 {
		marks = rewrite.QuerySlots(lines)
	}
	return rewrite.Pack(lines, marks, how), nil
}

// gzippedTag returns the entity tag of the compressed representation.
func gzippedTag(tag string) string { return strings.TrimSuffix(tag, `"`) + `-gz"` }
