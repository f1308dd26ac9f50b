package admin

import (
	"cmp"
	"context"
	"maps"
	"net/http"
	"slices"
	"strings"

	"weir/internal/base/problem"
	"weir/internal/protocol/api"
	"weir/origin/catalog"
	"weir/origin/drm"
	"weir/origin/policy"
)

// Encryption shows and sets how the titles of an origin are encrypted.
type Encryption struct {
	Policy  *policy.Policy
	Catalog *catalog.Catalog
	Keys    *drm.Keys
	// CheckName returns an error for a text that cannot be the name of a channel or a video.
	CheckName func(string) error
	// Problem returns why a title cannot be encrypted, or "".
	Problem func(ctx context.Context, title string) string
}

// encryptionKinds returns the subjects of the policy by their kinds in the API.
func encryptionKinds() map[string]string {
	return map[string]string{"all": policy.All, "channels": policy.Channel, "videos": policy.Video, "series": policy.Series}
}

// Routes returns the API about encryption.
func (a Encryption) Routes() []Route {
	routes := []Route{
		{"listEncryption", a.list},
		{"listChannelKeys", a.keysOf(policy.Channel, catalog.KindChannel)},
		{"listVideoKeys", a.keysOf(policy.Video, catalog.KindFilm)},
	}
	for subject, prefix := range map[string]string{"Default": policy.All, "Channel": policy.Channel, "Video": policy.Video, "Series": policy.Series} {
		call := func(r *http.Request) (int, any, error) { return a.serve(r, prefix) }
		for _, verb := range []string{"get", "set", "reset"} {
			routes = append(routes, Route{verb + subject + "Encryption", call})
		}
	}
	return routes
}

func (a Encryption) list(r *http.Request) (int, any, error) {
	p, err := pagingOf(r)
	if err != nil {
		return 0, nil, err
	}
	titles, err := a.Policy.Titles(r.Context())
	if err != nil {
		return 0, nil, err
	}
	verdict, err := a.Policy.Verdicts(r.Context())
	page, total := pageOf(p, slices.Sorted(maps.Keys(*titles)), strings.ToLower)
	out := api.Encryptions{Titles: make([]api.Encryption, len(page)), Total: total}
	for i := 0; i < len(page) && err == nil; i++ {
		out.Titles[i], err = a.describe(r.Context(), page[i], verdict(page[i]))
	}
	return http.StatusOK, out, err
}

// serve changes the setting of a subject as the method says, and responds with what is in force. A title need not exist yet.
func (a Encryption) serve(r *http.Request, prefix string) (int, any, error) {
	ctx, name := r.Context(), r.PathValue("name")
	var err, missing error
	switch prefix {
	case policy.Channel, policy.Video:
		err = a.CheckName(name)
		_, missing = a.Catalog.Listing(map[string]catalog.Kind{policy.Channel: catalog.KindChannel, policy.Video: catalog.KindFilm}[prefix], name)
	case policy.Series:
		var s api.Series
		s, missing = a.Catalog.Series(name)
		if missing == nil {
			name = s.Title
		}
		err = (&catalog.Listing{Title: name}).Check()
	}
	if err != nil {
		return 0, nil, api.About("name", api.BadRequest("%w", err))
	}
	subject := prefix + name
	switch r.Method {
	case http.MethodPut:
		err = a.set(r, subject)
	case http.MethodDelete:
		err = a.Policy.Change(ctx, subject, r.URL.Query().Get("version"), nil)
	}
	verdict, unknown := a.Policy.Verdicts(ctx)
	if err = cmp.Or(err, unknown); err != nil {
		return 0, nil, err
	}
	out, err := a.describe(ctx, subject, verdict(subject))
	out.Absent = missing != nil
	if prefix == policy.Channel || prefix == policy.Video {
		out.Problem = a.Problem(ctx, subject)
	}
	return http.StatusOK, out, err
}

func (a Encryption) set(r *http.Request, subject string) error {
	var asked api.EncryptionRequest
	if err := api.ReadBody(r, &asked); err != nil {
		return err
	}
	scheme, err := policy.ParseScheme(asked.Encryption)
	if err != nil {
		return err
	}
	return a.Policy.Change(r.Context(), subject, asked.Version, &scheme)
}

func (a Encryption) describe(ctx context.Context, subject string, v policy.Verdict) (api.Encryption, error) {
	own, version, err := a.Policy.Own(ctx, subject)
	out := api.Encryption{Encryption: policy.SchemeName(v.Scheme), Source: v.Source, From: policy.Name(v.From), Version: version}
	if own != nil {
		out.Own = policy.SchemeName(*own)
	}
	for kind, prefix := range encryptionKinds() {
		if name, ok := strings.CutPrefix(subject, prefix); ok {
			out.Kind, out.Name = kind, name
		}
	}
	return out, err
}

// Marking returns routes that say of each channel and video how it is encrypted. problem returns why a channel is not served, or "".
// The setting of a series follows it to its new title.
func (a Encryption) Marking(routes []Route, whyUnserved func(channel string) string) []Route {
	return wrapped(routes, func(_ *api.Operation, call Call) Call {
		return func(r *http.Request) (int, any, error) {
			status, answer, err := call(r)
			if err != nil {
				return status, answer, err
			}
			verdict, _ := a.Policy.Verdicts(r.Context()) // /-/ready reports an error, and these are the last that could be read
			of := func(title string) string { return string(verdict(title).Scheme) }
			mark := func(c *api.Channel) {
				c.Encryption = of(policy.Channel + c.Name)
				if why := whyUnserved(c.Name); why != "" {
					c.SetProblems(append(slices.Clip(c.ProblemDetails), problem.New(problem.ChannelNotServed, "", "It is not served: "+why+".")))
				}
			}
			switch x := answer.(type) {
			case api.Channel:
				mark(&x)
				answer = x
			case channelList:
				x.sketch(func(name string) bool { return whyUnserved(name) != "" })
				for i := range x.Channels {
					mark(&x.Channels[i])
				}
				answer = x
			case api.Film:
				x.Encryption = of(policy.Video + x.Name)
				answer = x
			case api.Asset:
				x.Encryption = of(policy.Video + x.Name)
				answer = x
			case api.Assets:
				for i := range x.Films {
					x.Films[i].Encryption = of(policy.Video + x.Films[i].Name)
				}
				for i := range x.Assets {
					x.Assets[i].Encryption = of(policy.Video + x.Assets[i].Name)
				}
			case api.Series:
				if own, _, _ := a.Policy.Own(r.Context(), policy.Series+x.Title); own != nil && r.Method == http.MethodPatch {
					err = a.Policy.Set(r.Context(), policy.Series+x.Title, "", own)
				}
			}
			return status, answer, err
		}
	})
}
