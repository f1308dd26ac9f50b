package personal

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"weir/edge/internal/playlistio"
	"weir/edge/internal/quality"
	"weir/internal/format/m3u8/rewrite"
	"weir/internal/transport/web"
	"weir/token"
)

// These are in the query of the steering manifest's URL for players whose quality is steered.
const (
	ListParameter = "list" // the name of their multivariant playlist
	TopParameter  = "top"  // the ID of its best variant
)

// maxSteered is how many bytes the remembered playlists with these parameters may take.
const maxSteered = 8 << 20

// A Variant is one of a multivariant playlist, as content steering knows it.
type Variant struct {
	quality.Rendition
	ID, URI       string
	separateAudio bool
}

// Variants are those of one playlist, the best first.
type Variants []Variant

// VariantsOf returns the variants of a multivariant playlist, with the IDs that the edge gives them; none if it cannot be steered.
func (w *Writer) VariantsOf(text []byte) Variants {
	steered, _ := rewrite.Steer(nil, text, w.server, w.pathway) // a failure leaves no text
	return variantsOf(steered)
}

func variantsOf(steered []byte) (all Variants) {
	for line := range bytes.Lines(steered) {
		text := string(bytes.TrimSpace(line))
		if attributes, ok := strings.CutPrefix(text, variantTag); ok {
			all = append(all, variantOf(attributes))
		} else if n := len(all); n > 0 && all[n-1].URI == "" && !strings.HasPrefix(text, "#") {
			all[n-1].URI = text
		}
	}
	slices.SortStableFunc(all, func(a, b Variant) int { return quality.Compare(b.Quality, a.Quality) })
	return all
}

// Ladder returns the renditions of the variants.
func (all Variants) Ladder() []quality.Rendition {
	ladder := make([]quality.Rendition, len(all))
	for i, v := range all {
		ladder[i] = v.Rendition
	}
	return ladder
}

// Substitutes returns for the ID of each variant above a limit the URI of the best one that can stand in for it. It leaves
// out the variants above the one with the ID top, which the player does not have.
func (all Variants) Substitutes(limit token.Quality, top string) map[string]string {
	first := max(0, slices.IndexFunc(all, func(v Variant) bool { return v.ID == top }))
	uris := map[string]string{}
	for _, high := range all[first:] {
		if high.Within(limit) {
			continue
		}
		low := slices.IndexFunc(all, func(v Variant) bool { return v.Within(limit) && v.mayStandInFor(high) })
		if low >= 0 && all[low].ID != high.ID {
			uris[high.ID] = all[low].URI
		}
	}
	return uris
}

// mayStandInFor reports whether a player can decode v with what the playlist declares for another variant.
func (v Variant) mayStandInFor(other Variant) bool {
	return v.Height > 0 && v.separateAudio == other.separateAudio && slices.Equal(codings(v.Codecs), codings(other.Codecs))
}

// codings returns the codecs of a list without their profiles and levels.
func codings(codecs string) (all []string) {
	for codec := range strings.SplitSeq(strings.Trim(codecs, `"`), ",") {
		coding, _, _ := strings.Cut(strings.TrimSpace(codec), ".")
		all = append(all, coding)
	}
	slices.Sort(all)
	return all
}

type steeredKey struct {
	text uint64
	list string
}

// steerQuality has the player of a multivariant playlist request steering manifests that follow the ceiling, and reports
// whether it has made a new body. A playlist with one rung, or one that cannot be steered, stays as it is.
func (w *Writer) steerQuality(ctx context.Context, resp *web.Response, t *playlistio.Text, list string) bool {
	digest, ok := t.Digest(w.gzipped.seed)
	if !ok {
		return false
	}
	made, _ := w.qualitySteered.get(steeredKey{digest, list}, func() (rewrittenText, int, error) { // an error leaves no text
		text, err := t.Whole(context.WithoutCancel(ctx), maxRewrittenText)
		if err != nil {
			return rewrittenText{}, 0, err
		}
		text = w.withQualitySteering(text, list)
		return rewrittenText{text, fmt.Sprintf(`"%.12x"`, sha256.Sum256(text))}, cap(text), nil
	})
	if made.text == nil {
		return false
	}
	resp.Body.Close()
	resp.Body = web.Bytes(made.text)
	setRewrittenHeader(resp, made.etag)
	*t = playlistio.Text{Path: t.Path, Body: resp.Body}
	return true
}

func (w *Writer) withQualitySteering(text []byte, list string) []byte {
	if steered, ok := rewrite.Steer(nil, text, w.server, w.pathway); ok { // else it may be steered between edges already
		text = steered
	}
	server := `SERVER-URI="` + w.server
	variants := variantsOf(text)
	if _, depth := (quality.Ceiling{}).Limit(variants.Ladder(), token.Quality{}); depth == 0 || !bytes.Contains(text, []byte(server+`"`)) {
		return nil
	}
	return bytes.Replace(text, []byte(server), []byte(server+"?"+QualityQuery(list, variants[0].ID)), 1)
}

// QualityQuery returns the query that asks for a steering manifest which follows the ceiling.
func QualityQuery(list, top string) string {
	return ListParameter + "=" + url.QueryEscape(list) + "&" + TopParameter + "=" + url.QueryEscape(top)
}
