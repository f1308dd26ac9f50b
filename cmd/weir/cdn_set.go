package main

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"unicode/utf8"

	"weir/edge/cdn/signature"
	"weir/internal/format/textfile"
	"weir/internal/protocol/api"
	"weir/node/config"
)

// A cdnEntry is an entry of the setting, with all fields that the node has sent. Its release may know more than this one.
type cdnEntry = map[string]any

// changeCDNs has edit change the list of CDNs, whose secrets are masked. i is the place of the entry with the name, or -1.
func changeCDNs(ctx context.Context, client *api.Client, name string, edit func(list []any, i int) ([]any, error)) (warnings []string, _ error) {
	all, err := client.ServiceSettings(ctx)
	if err != nil {
		return nil, err
	}
	at := slices.IndexFunc(all.Settings, func(x api.Setting) bool { return x.Key == config.CDNsKey })
	if at < 0 {
		return nil, errors.New("the origin has no setting " + config.CDNsKey)
	}
	list, _ := all.Settings[at].Value.([]any)
	list, err = edit(list, slices.IndexFunc(list, func(x any) bool {
		entry, _ := x.(cdnEntry)
		return entry["name"] == name
	}))
	if err != nil {
		return nil, err
	}
	r := api.SettingsRequest{Set: map[string]any{config.CDNsKey: list}, Version: all.Version}
	if inherited, _ := all.Settings[at].Default.([]any); len(list)+len(inherited) == 0 {
		r.Set, r.Unset = nil, []string{config.CDNsKey}
	}
	all, err = client.ChangeSettings(ctx, r)
	return all.Warnings, err
}

type cdnSetCmd struct {
	Name           string   `arg:"" help:"Its name, such as main."`
	Kind           string   `placeholder:"KIND" complete:"cloudfront,bunny,weir" help:"Whose signatures it checks: cloudfront, bunny, or weir for Cloudflare and nginx."`
	Host           string   `placeholder:"HOST" help:"Where viewers reach it, as in cdn.example.com."`
	KeyFile        string   `placeholder:"FILE" xor:"key" help:"File with the key that signs its URLs, or - for standard input (default for the kind weir: a random key)."`
	NewKey         bool     `xor:"key" help:"Make another random key, for the kind weir."`
	KeyID          string   `name:"key-id" placeholder:"ID" help:"The ID of the public key in CloudFront."`
	Use            string   `placeholder:"WHEN" complete:"overflow,always,off" help:"When it gets viewers: overflow, which is when the edges are nearly full, always or off (default for a new one: overflow)."`
	Countries      []string `placeholder:"CODE" help:"Give it only viewers in these countries, as in US,CA, or all."`
	MonthlyLimit   string   `placeholder:"SIZE" help:"Warn at 80 % of so many bytes in a month, as in 50TB, and end the overflow at 100 %. 0 is no limit."`
	Price          string   `placeholder:"PRICE" help:"What a GB costs, as in 0.008, or none. The setting cdn.currency has the currency."`
	NewPullKey     bool     `help:"Make another pull key. The former one works until --drop-old-pull-key."`
	DropOldPullKey bool     `help:"Stop accepting the former pull key."`

	operatorFlags `embed:""`
}

// Help implements kong's HelpProvider.
func (cdnSetCmd) Help() string {
	return `Changes one entry of the setting cdn.providers, and keeps what no flag names. A new CDN comes last in the order of
preference, and gets a random pull key. Edges send it no viewers before it has passed their check.

Examples:
  weir cdn set main --kind weir --host cdn.example.com
  weir cdn set aws --kind cloudfront --host d1234.cloudfront.net --key-file private.pem --key-id K2JCJMDEHXQW5F
  weir cdn set main --use always --countries US,CA --monthly-limit 50TB --price 0.008`
}

// A cdnChange is the result of weir cdn set and remove. It has only the secrets that the command has made.
type cdnChange struct {
	Name     string   `json:"name"`
	PullKey  string   `json:"pull_key,omitempty"`
	Key      string   `json:"key,omitempty"`
	Warnings []string `json:"warnings,omitempty"`
}

// Run implements the command.
func (c *cdnSetCmd) Run(ctx context.Context, e env) error {
	key, err := c.readKey(e)
	if err != nil {
		return usageError{fmt.Errorf("--key-file: %w", err)}
	}
	made := cdnChange{Name: strings.TrimSpace(c.Name)}
	return askOrigin(&c.operatorFlags, e, func(client *api.Client) (cdnChange, error) {
		warnings, err := changeCDNs(ctx, client, made.Name, func(list []any, i int) ([]any, error) {
			if i < 0 {
				list, i = append(list, cdnEntry{"name": made.Name}), len(list)
			}
			return list, c.edit(list[i].(cdnEntry), key, &made)
		})
		made.Warnings = warnings
		return made, err
	}, c.print)
}

// maxKeyFile is several times the size of a private key as PEM.
const maxKeyFile = 16 << 10

// readKey returns the content of --key-file, or "" without that flag.
func (c *cdnSetCmd) readKey(e env) (string, error) {
	if c.KeyFile == "" {
		return "", nil
	}
	from := e.in
	if c.KeyFile != "-" {
		f, err := os.Open(c.KeyFile)
		if err != nil {
			return "", err
		}
		defer f.Close()
		from = f
	}
	text, err := io.ReadAll(io.LimitReader(from, maxKeyFile+1))
	key := strings.TrimSpace(string(textfile.UTF8(text)))
	switch {
	case err != nil:
		return "", err
	case len(text) > maxKeyFile:
		return "", errors.New("it is too large for a key")
	case !utf8.ValidString(key):
		return "", errors.New("it is not UTF-8: save it as that")
	case key == "":
		return "", errors.New("it is empty")
	}
	return key, nil
}

// edit applies the flags to an entry, and notes the secrets that it makes.
func (c *cdnSetCmd) edit(entry cdnEntry, key string, made *cdnChange) error {
	formerKind, _ := entry["kind"].(string)
	kind := cmp.Or(strings.ToLower(strings.TrimSpace(c.Kind)), formerKind)
	switch {
	case formerKind == "" && (kind == "" || c.Host == ""):
		return usageError{fmt.Errorf("there is no CDN %q yet: a new one needs --kind and --host", made.Name)}
	case c.NewKey && kind != signature.Weir:
		return usageError{errors.New("--new-key is for the kind weir: give the key of another CDN with --key-file")}
	case key != "", kind == formerKind && !c.NewKey:
	case kind == signature.Weir:
		made.Key = randomSecret()
	case kind == signature.CloudFront, kind == signature.Bunny:
		return usageError{fmt.Errorf("the kind %s needs --key-file, with the key that signs its URLs", kind)}
	}
	if kind != formerKind {
		delete(entry, "key_id")
	}
	for field, value := range map[string]string{"kind": kind, "host": c.Host, "key": cmp.Or(key, made.Key), "key_id": c.KeyID,
		"use": strings.ToLower(c.Use), "monthly_limit": c.MonthlyLimit, "price": c.Price} {
		if value != "" {
			entry[field] = value
		}
	}
	if strings.EqualFold(c.Price, "none") {
		delete(entry, "price")
	}
	switch countries := strings.Fields(strings.ToUpper(strings.Join(c.Countries, " "))); {
	case slices.Equal(countries, []string{"ALL"}):
		delete(entry, "countries")
	case len(countries) > 0:
		entry["countries"] = countries
	}
	return c.editPullKeys(entry, made)
}

func (c *cdnSetCmd) editPullKeys(entry cdnEntry, made *cdnChange) error {
	keys, _ := entry["pull_key"].([]any)
	if c.DropOldPullKey {
		keys = keys[:min(len(keys), 1)]
	}
	if c.NewPullKey && len(keys) > 1 {
		return usageError{errors.New("the CDN may still send its former pull key: once it sends the current one, add --drop-old-pull-key")}
	}
	if c.NewPullKey || len(keys) == 0 {
		made.PullKey = randomSecret()
		keys = append([]any{made.PullKey}, keys...)
	}
	entry["pull_key"] = keys
	return nil
}

func randomSecret() string {
	secret := make([]byte, 32)
	rand.Read(secret)
	return hex.EncodeToString(secret)
}

func (c *cdnSetCmd) print(e env, made cdnChange) error {
	printWarnings(e, made.Warnings)
	fmt.Fprintf(e.out, "The CDN %s is saved.\n", made.Name)
	if made.PullKey != "" {
		fmt.Fprintf(e.out, "\nHave the CDN add this header to its requests to your edges:\n\n  Weir-CDN-Key: %s\n", made.PullKey)
	}
	if made.Key != "" {
		fmt.Fprintf(e.out, "\nGive the CDN this key, with which it checks the signatures:\n\n  %s\n", made.Key)
	}
	if made.PullKey != "" || made.Key != "" {
		fmt.Fprint(e.out, "\nOnly weir settings export shows these secrets again.\n")
	}
	fmt.Fprintf(e.out, "Next: weir cdn check %s\n", made.Name)
	if c.NewPullKey {
		fmt.Fprintf(e.out, "Once the CDN sends the new pull key everywhere: weir cdn set %s --drop-old-pull-key\n", made.Name)
	}
	return nil
}

type cdnRemoveCmd struct {
	Name          string `arg:"" help:"Its name."`
	operatorFlags `embed:""`
}

// Help implements kong's HelpProvider.
func (cdnRemoveCmd) Help() string {
	return `Its keys are deleted with it. To keep them, run weir cdn set NAME --use off instead.`
}

// Run implements the command.
func (c *cdnRemoveCmd) Run(ctx context.Context, e env) error {
	name := strings.TrimSpace(c.Name)
	return askOrigin(&c.operatorFlags, e, func(client *api.Client) (cdnChange, error) {
		warnings, err := changeCDNs(ctx, client, name, func(list []any, i int) ([]any, error) {
			if i < 0 {
				return nil, fmt.Errorf("there is no CDN %q: weir cdn lists them", name)
			}
			return slices.Delete(list, i, i+1), nil
		})
		return cdnChange{Name: name, Warnings: warnings}, err
	}, func(e env, removed cdnChange) error {
		printWarnings(e, removed.Warnings)
		fmt.Fprintf(e.out, "The CDN %s is removed.\n", name)
		return nil
	})
}
