package main

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"weir/node/viewers/tvapp"
	"weir/ui"
)

type tvAppCmd struct {
	Address string `arg:"" help:"The address at which viewers open the app, as in https://tv.example.com."`
	Out     string `default:"tv-app" placeholder:"DIR" help:"The directory to write to (default: ${default})."`
	Name    string `help:"The app's name on the television (default: brand.name)."`
	ID      string `help:"The app's ID, which has to stay the same in all its versions (default: the host backwards, as in com.example.tv)."`
	Version string `name:"app-version" default:"1.0.0" placeholder:"X.Y.Z" help:"The app's version, which a store wants higher at each upload (default: ${default})."`
}

// Help implements kong's HelpProvider.
func (tvAppCmd) Help() string {
	return `Reads the name, the colour and the logo from the running service, and needs no token. It writes the folders
webos and tizen for the makers' packagers, and the images for their stores. The apps only open the service, so
an upgrade of weir needs no new version of them.

Examples:
  weir tv-app https://tv.example.com
  weir tv-app https://tv.example.com --name 'Harbour TV' --app-version 2.0.0`
}

// tvAppTimeout is how long the service has for each response.
const tvAppTimeout = 20 * time.Second

// Run implements the command.
func (c *tvAppCmd) Run(ctx context.Context, e env) error {
	app, err := c.app()
	if err != nil {
		return usageError{err}
	}
	app.Brand, app.Logo, err = tvapp.ReadBrand(ctx, &http.Client{Timeout: tvAppTimeout}, app.Site)
	if err != nil {
		return err
	}
	app.Brand.Name = cmp.Or(c.Name, app.Brand.Name)
	files, err := app.Files(ui.Files())
	if err != nil {
		return err
	}
	for _, name := range slices.Sorted(maps.Keys(files)) {
		path := filepath.Join(c.Out, name)
		err := os.MkdirAll(filepath.Dir(path), 0o755)
		if err == nil {
			err = os.WriteFile(path, files[name], 0o644)
		}
		if err != nil {
			return fmt.Errorf("--out: %w", err)
		}
		if strings.HasPrefix(name, tvapp.Store+"/samsung") && len(files[name]) > tvapp.MaxStoreImage {
			fmt.Fprintf(e.err, "warning: Samsung's store takes at most 300 kB, so compress %s\n", path)
		}
	}
	if app.Site.Scheme == "http" {
		fmt.Fprintln(e.err, "warning: the apps use plain HTTP, so logins travel unencrypted, and titles in cbcs or cenc do not play")
	}
	fmt.Fprintf(e.out, "Wrote %s %s, which opens %s.\n\n", printable(app.Name()), app.Version, app.Site)
	t := newTable("FOLDER", "FOR", "ID")
	t.line(filepath.Join(c.Out, tvapp.WebOS), "LG's ares-package", app.WebOSID())
	t.line(filepath.Join(c.Out, tvapp.Tizen), "Samsung's tizen package", app.TizenID())
	t.line(filepath.Join(c.Out, tvapp.Store), "the forms of both stores", "-")
	return t.print(e.out)
}

// app returns what the command line says of the app.
func (c *tvAppCmd) app() (tvapp.App, error) {
	site, err := tvapp.ParseSite(c.Address)
	if err != nil {
		return tvapp.App{}, err
	}
	if err := tvapp.CheckVersion(c.Version); err != nil {
		return tvapp.App{}, fmt.Errorf("--app-version: %w", err)
	}
	if err := tvapp.CheckID(c.ID); c.ID != "" && err != nil {
		return tvapp.App{}, fmt.Errorf("--id: %w", err)
	}
	return tvapp.App{Site: site, ID: c.ID, Version: c.Version}, nil
}
