package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"weir/internal/base/problem"
	"weir/internal/protocol/api"
)

type rightsCmd struct {
	List  rightsListCmd  `cmd:"" help:"List the channels, videos and packages that are limited to countries or free to all."`
	Set   rightsSetCmd   `cmd:"" help:"Limit a channel, a video or a package to countries, or make a title free to all."`
	Reset rightsResetCmd `cmd:"" help:"Take such a setting back."`
}

type rightsListCmd struct {
	operatorFlags `embed:""`
}

// Run implements the command.
func (c *rightsListCmd) Run(ctx context.Context, e env) error {
	return askOrigin(&c.operatorFlags, e, func(a *api.Client) (api.RightsList, error) { return listRights(ctx, e, a) },
		func(e env, all api.RightsList) error {
			for _, p := range all.Packages {
				all.Titles = append(all.Titles, api.Rights{Kind: "packages", Name: p.Name, Limited: true, Countries: p.Countries, Source: api.ByAPI})
			}
			return printRights(e, all.Titles...)
		})
}

// listRights returns the origin's rights, and warns of the limits that only edges have.
func listRights(ctx context.Context, e env, a *api.Client) (api.RightsList, error) {
	all, err := a.AllRights(ctx)
	if err != nil {
		return all, err
	}
	service, err := a.Machines(ctx)
	if err != nil {
		printWarnings(e, []string{"cannot tell whether edges keep further limits: " + err.Error()})
	}
	for _, m := range service.Machines {
		for _, p := range m.Problems {
			if p.Code == problem.TerritoriesLost {
				printWarnings(e, []string{m.Name + ": " + p.Text})
			}
		}
	}
	return all, nil
}

func printRights(e env, all ...api.Rights) error {
	t := newTable("KIND", "NAME", "COUNTRIES", "FREE", "DECIDED BY")
	for _, x := range all {
		countries, free := api.AllCountries, "no"
		if x.Limited {
			countries = cmp.Or(strings.Join(x.Countries, ","), "none")
		}
		if x.Free {
			free = "yes"
		}
		own := map[string]string{api.ByDefault: "the default", api.ByFile: "the config file", api.ByAPI: "its own setting"}
		t.line(x.Kind, printable(x.Name), countries, free, printable(cmp.Or(strings.Join(x.From, ", "), own[x.Source])))
	}
	return t.print(e.out)
}

// rightsSubject is what a setting is for.
type rightsSubject struct {
	Channel       string `xor:"subject" channel:"" placeholder:"NAME" help:"A channel of any kind, with its past."`
	Video         string `xor:"subject" placeholder:"NAME" help:"A video or an asset."`
	Package       string `xor:"subject" placeholder:"NAME" help:"A package, which then opens its titles only in the countries."`
	operatorFlags `embed:""`
}

// changeTitle makes a request about the channel or the video, and prints the result.
func (c *rightsSubject) changeTitle(e env, change func(a *api.Client, kind, name string) (api.Rights, error)) error {
	kind, name := "channels", c.Channel
	if c.Video != "" {
		kind, name = "videos", c.Video
	} else if name == "" {
		return usageError{errors.New("say what it is for: --channel NAME, --video NAME or --package NAME")}
	}
	return askOrigin(&c.operatorFlags, e, func(a *api.Client) (api.Rights, error) { return change(a, kind, name) }, func(e env, x api.Rights) error {
		if x.Absent && x.Source == api.ByAPI {
			fmt.Fprintf(e.err, "warning: none of the %s is named %q now: check the spelling, unless you add it later\n", kind, name)
		}
		printWarnings(e, x.Warnings)
		return printRights(e, x)
	})
}

// limitPackage replaces the countries of the package, and prints it.
func (c *rightsSubject) limitPackage(ctx context.Context, e env, countries []string) error {
	return (&packageArg{Name: c.Package, operatorFlags: c.operatorFlags}).call(e, func(a *api.Client) (api.Package, error) {
		p, err := a.Package(ctx, http.MethodGet, c.Package, nil)
		if err != nil {
			return p, err
		}
		p.Countries = countries
		return a.Package(ctx, http.MethodPut, c.Package, p.PackageRequest)
	})
}

type rightsSetCmd struct {
	Countries     []string `placeholder:"CODE" help:"Where it may be watched, by codes of ISO 3166-1 such as DE,AT. With all, everywhere."`
	Free          *bool    `negatable:"" help:"Whether viewers need neither a token nor a subscription."`
	rightsSubject `embed:""`
}

// Help implements kong's HelpProvider.
func (rightsSetCmd) Help() string {
	return `What you leave out stays as it is. Edges follow within two seconds, and need tokens.countries_file to tell
where a viewer is. The name of a channel or a video need not exist yet.

Examples:
  weir rights set --channel news --countries DE,AT,CH
  weir rights set --video trailer --free
  weir rights set --package sport --countries DE`
}

// Run implements the command.
func (c *rightsSetCmd) Run(ctx context.Context, e env) error {
	switch {
	case len(c.Countries) == 0 && c.Free == nil:
		return usageError{errors.New("say what to set: --countries CODES, --free or --no-free")}
	case c.Package != "" && c.Free != nil:
		return usageError{errors.New("a package cannot be free: make its channels and videos free")}
	case c.Package != "":
		return c.limitPackage(ctx, e, c.Countries)
	}
	return c.changeTitle(e, func(a *api.Client, kind, name string) (api.Rights, error) {
		was, err := a.Rights(ctx, kind, name)
		if err != nil {
			return was, err
		}
		next := api.RightsRequest{Countries: was.Own, Free: *cmp.Or(c.Free, &was.Free), Version: was.Version}
		if len(c.Countries) > 0 {
			next.Countries = c.Countries
		}
		return a.SetRights(ctx, kind, name, next)
	})
}

type rightsResetCmd struct {
	rightsSubject `embed:""`
}

// Run implements the command.
func (c *rightsResetCmd) Run(ctx context.Context, e env) error {
	if c.Package != "" {
		return c.limitPackage(ctx, e, nil)
	}
	return c.changeTitle(e, func(a *api.Client, kind, name string) (api.Rights, error) { return a.ResetRights(ctx, kind, name) })
}
