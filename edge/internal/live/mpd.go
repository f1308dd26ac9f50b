package live

import (
	"context"
	"net/http"
	"slices"
	"time"

	"weir/edge/internal/request"
	"weir/edge/internal/schedule"
	"weir/internal/format/dash"
	"weir/internal/transport/web"
	"weir/token"
)

// recordMPD records an MPD as a title, unless it is weir's own: its multivariant playlist then says what the same
// renditions are, so that a limit of quality means the same for HLS and DASH.
func (f *attempt) recordMPD(resp *web.Response, l *schedule.Listing) {
	f.generations.evictAtMove(&f.r.Target)
	var top int64
	for _, p := range l.MPD.Periods {
		for i := range p.Representations {
			top = max(top, p.Representations[i].Bitrate)
		}
	}
	f.RecordRates(f.r.Path, Rates{Declared: top})
	if resp.Get(PublishingField) != "" || f.opts.QueryAll {
		return
	}
	for _, p := range l.MPD.Periods {
		for i := range p.Representations {
			if filmVersionOf(dirOf(f.r.Path)+p.Representations[i].ID+"/") != "" {
				return
			}
		}
	}
	f.titles.add(f.r.Path)
}

// keepPublishing returns the MPD of another origin in place of resp, if only that one continues what viewers have. The
// origins of a split pair have different periods, and each change between them may make players start again.
func (f *attempt) keepPublishing(ctx context.Context, resp *web.Response) (*web.Response, error) {
	is := resp.Get(PublishingField)
	if is == "" || f.source != request.FromOrigin || !f.tracksVersions() {
		return resp, nil
	}
	held, ok := f.schedule.NewestCopy(f.rendition(f.r.Key)).(*playlistCopy)
	if !ok || held.reach.End || held.header.Get(PublishingField) == is {
		return resp, nil
	}
	err := f.opts.Peers.Newer(ctx, new(f.forUpstream()), true, false, func(other *web.Response) (done bool) {
		done = other.Status == http.StatusOK && other.Get(PublishingField) == held.header.Get(PublishingField) && generationOf(other) == generationOf(resp)
		if done {
			resp, other = other, resp
		}
		other.Close()
		return done
	})
	if err != nil {
		resp.Close()
		return nil, err
	}
	return resp, nil
}

// unlessStalled returns the MPD of another origin in place of resp, if the one of weir's origin has stopped changing:
// an origin that is cut off from its encoder and its peer still responds.
func (f *attempt) unlessStalled(ctx context.Context, resp *web.Response) (*web.Response, error) {
	if f.source != request.FromOrigin || f.fromCache || !f.schedule.Stalled(f.r.Key, time.Now()) {
		return resp, nil
	}
	other, err := f.askOtherOrigins(ctx)
	if other == nil && err == nil {
		return resp, nil
	}
	resp.Close()
	return other, err
}

// maxTemplates bounds how many templates of one MPD each request of a viewer with a limit is compared with.
const maxTemplates = 1024

// representationFiles lists the files of an MPD's representations, by their quality.
func (a *Stage) representationFiles(key string, l *schedule.Listing) (all []variantFiles) {
	target, templates, files := a.opts.Parser.Own(key), 0, 0
	resolve := func(url string) string { return plainPath(a.opts.Parser.Resolve(&target, url)) }
	for _, p := range slices.Backward(l.MPD.Periods) {
		for _, r := range p.Representations {
			quality := token.Quality{Height: r.Height, Bitrate: r.Bitrate}
			if quality.Any() || len(all) == maxTemplates {
				continue
			}
			i := slices.IndexFunc(all, func(v variantFiles) bool { return v.quality == quality })
			if i < 0 {
				i, all = len(all), append(all, variantFiles{quality: quality, live: !l.End})
			}
			v := &all[i]
			t, ok := r.MediaTemplate(resolve)
			if ok && templates < maxTemplates && !slices.ContainsFunc(v.names, func(known dash.Template) bool { return slices.Equal(known.Literals, t.Literals) }) {
				v.names, templates = append(v.names, t), templates+1
			}
			for url := range r.Files {
				files++
				if files > maxTitleFiles/4 {
					break
				}
				v.hashes = append(v.hashes, a.hashOf(resolve(url)))
			}
		}
	}
	for _, v := range all {
		slices.Sort(v.hashes)
	}
	return all
}
