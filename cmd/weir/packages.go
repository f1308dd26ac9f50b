package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"weir/internal/protocol/api"
)

type packagesCmd struct {
	Add    packageAddCmd    `cmd:"" help:"Make a package, or add channels, videos, groups or series to one."`
	List   packageListCmd   `cmd:"" help:"List the packages."`
	Show   packageShowCmd   `cmd:"" help:"Show what a package contains."`
	Drop   packageDropCmd   `cmd:"" help:"Take channels, videos, groups or series out of a package."`
	Remove packageRemoveCmd `cmd:"" help:"Remove a package that no subscriber has."`
}

// packageArg is what the commands about one package have in common.
type packageArg struct {
	Name string `arg:"" help:"The package's name."`

	operatorFlags `embed:""`
}

func (c *packageArg) call(e env, request func(*api.Client) (api.Package, error)) error {
	return callAPI(&c.operatorFlags, e, request, func(p api.Package) error {
		t := newTable()
		t.line("name", p.Name)
		t.line("subscribers", p.Subscribers)
		if p.All {
			t.line("contains", "everything")
		}
		for i, list := range listsOf(&p.PackageRequest) {
			if len(*list) > 0 {
				t.line(listNames[i], strings.Join(*list, ", "))
			}
		}
		if len(p.Countries) > 0 {
			t.line("countries", strings.Join(p.Countries, ", "))
		}
		printWarnings(e, p.Warnings)
		return t.print(e.out)
	})
}

var listNames = [...]string{"channels", "videos", "groups", "series"}

func listsOf(p *api.PackageRequest) [len(listNames)]*[]string {
	return [...]*[]string{&p.Channels, &p.Videos, &p.Groups, &p.Series}
}

// contentFlags name a part of a package.
type contentFlags struct {
	Channels []string `aliases:"channel" placeholder:"NAME" help:"Channels."`
	Videos   []string `aliases:"video" placeholder:"NAME" help:"Videos or assets."`
	Group    []string `sep:"none" placeholder:"GROUP" help:"A group of the catalogue, with all that is in it at any time. May be repeated."`
	Series   []string `sep:"none" placeholder:"TITLE" help:"A series, with all its episodes. May be repeated."`
	All      bool     `help:"All channels and videos."`
}

func (f *contentFlags) lists() [len(listNames)][]string {
	return [...][]string{f.Channels, f.Videos, f.Group, f.Series}
}

type packageAddCmd struct {
	packageArg   `embed:""`
	contentFlags `embed:""`
}

// Help implements kong's HelpProvider.
func (packageAddCmd) Help() string {
	return `Subscribers who have the package can watch what is added within two seconds. The package all is built in.

Examples:
  weir packages add basic --channels news,weather --group Documentaries
  weir packages add cinema --videos sintel --series Caminandes`
}

// Run implements the command.
func (c *packageAddCmd) Run(ctx context.Context, e env) error {
	return c.call(e, func(client *api.Client) (api.Package, error) {
		p, err := client.Package(ctx, http.MethodGet, c.Name, nil)
		if refusal, ok := errors.AsType[*api.Error](err); ok && refusal.Reason == "no_such_package" {
			p.Version = "new"
		} else if err != nil {
			return p, err
		}
		p.All = p.All || c.All
		for i, list := range listsOf(&p.PackageRequest) {
			*list = append(*list, c.lists()[i]...)
		}
		return client.Package(ctx, http.MethodPut, c.Name, p.PackageRequest)
	})
}

type packageDropCmd struct {
	packageArg   `embed:""`
	contentFlags `embed:""`
}

// Run implements the command.
func (c *packageDropCmd) Run(ctx context.Context, e env) error {
	return c.call(e, func(client *api.Client) (api.Package, error) {
		p, err := client.Package(ctx, http.MethodGet, c.Name, nil)
		if err != nil {
			return p, err
		}
		p.All = p.All && !c.All
		for i, list := range listsOf(&p.PackageRequest) {
			for _, name := range c.lists()[i] {
				had := len(*list)
				*list = slices.DeleteFunc(*list, func(item string) bool { return strings.EqualFold(item, name) })
				if len(*list) == had {
					return p, fmt.Errorf("package %s does not have %q among its %s, so nothing was changed", p.Name, name, listNames[i])
				}
			}
		}
		return client.Package(ctx, http.MethodPut, c.Name, p.PackageRequest)
	})
}

type packageShowCmd struct {
	packageArg `embed:""`
}

// Run implements the command.
func (c *packageShowCmd) Run(ctx context.Context, e env) error {
	return c.call(e, func(client *api.Client) (api.Package, error) { return client.Package(ctx, http.MethodGet, c.Name, nil) })
}

type packageRemoveCmd struct {
	packageArg `embed:""`
}

// Run implements the command.
func (c *packageRemoveCmd) Run(ctx context.Context, e env) error {
	remove := func(client *api.Client) (api.Package, error) {
		return client.Package(ctx, http.MethodDelete, c.Name, nil)
	}
	return callAPI(&c.operatorFlags, e, remove, func(p api.Package) error {
		_, err := fmt.Fprintf(e.out, "Package %s is removed.\n", p.Name)
		return err
	})
}

type packageListCmd struct {
	operatorFlags `embed:""`
}

// Run implements the command.
func (c *packageListCmd) Run(ctx context.Context, e env) error {
	return callAPI(&c.operatorFlags, e, func(client *api.Client) (api.Packages, error) { return client.Packages(ctx) }, func(a api.Packages) error {
		t := newTable("NAME", "SUBSCRIBERS", "CHANNELS", "VIDEOS", "GROUPS", "SERIES", "COUNTRIES")
		for _, p := range a.Packages {
			countries := cmp.Or(strings.Join(p.Countries, ","), api.AllCountries)
			if p.All {
				t.line(p.Name, p.Subscribers, "all", "all", "all", "all", countries)
			} else {
				t.line(p.Name, p.Subscribers, len(p.Channels), len(p.Videos), len(p.Groups), len(p.Series), countries)
			}
		}
		return t.print(e.out)
	})
}
