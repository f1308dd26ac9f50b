package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"weir/internal/protocol/api"
)

type encryptionCmd struct {
	List  encryptionListCmd  `cmd:"" help:"List the channels and videos that are encrypted, and why."`
	Set   encryptionSetCmd   `cmd:"" help:"Set the encryption of a channel, a video, a series, or all."`
	Reset encryptionResetCmd `cmd:"" help:"Take such a setting back, so that the default holds."`
	Keys  encryptionKeysCmd  `cmd:"" help:"List the key IDs of a channel or a video."`
}

type encryptionListCmd struct {
	operatorFlags `embed:""`
}

// Run implements the command.
func (c *encryptionListCmd) Run(ctx context.Context, e env) error {
	return askOrigin(&c.operatorFlags, e, func(a *api.Client) (api.Encryptions, error) { return a.Encryptions(ctx) },
		func(e env, all api.Encryptions) error { return printEncryption(e, all.Titles...) })
}

func printEncryption(e env, all ...api.Encryption) error {
	t := newTable()
	t.line("KIND", "NAME", "ENCRYPTION", "DECIDED BY")
	for _, x := range all {
		why := map[string]string{api.ByDefault: "the default", api.ByFile: "the config file", api.ByFormerFile: "its former entry in the config file", api.ByAPI: "its own setting"}
		t.line(x.Kind, printable(cmp.Or(x.Name, "*")), x.Encryption, printable(cmp.Or(why[x.Source], x.From)))
	}
	return t.print(e.out)
}

// encryptionSubject is what a setting is for.
type encryptionSubject struct {
	Channel       string `xor:"subject" channel:"" placeholder:"NAME" help:"A channel of any kind, with its past and its assets."`
	Video         string `xor:"subject" placeholder:"NAME" help:"A video or an asset."`
	Series        string `xor:"subject" placeholder:"TITLE" help:"The present and future episodes of a series."`
	All           bool   `xor:"subject" help:"All channels and videos that have no setting of their own."`
	operatorFlags `embed:""`
}

// set sets a scheme, or with "" takes the setting back.
func (c *encryptionSubject) set(ctx context.Context, e env, scheme string) error {
	name := cmp.Or(c.Channel, c.Video, c.Series)
	kind := map[string]string{c.Channel: "channels", c.Video: "videos", c.Series: "series"}[name]
	if c.All {
		kind = "all"
	} else if name == "" {
		return usageError{errors.New("say what it is for: --channel NAME, --video NAME, --series TITLE or --all")}
	}
	return askOrigin(&c.operatorFlags, e, func(a *api.Client) (api.Encryption, error) { return a.SetEncryption(ctx, kind, name, scheme) },
		func(e env, x api.Encryption) error {
			if x.Absent && scheme != "" {
				fmt.Fprintf(e.err, "warning: none of the %s is named %q now: check the spelling, unless you add it later\n", kind, name)
			}
			if err := printEncryption(e, x); err != nil || x.Problem == "" {
				return err
			}
			return errors.New("it is not served: " + x.Problem)
		})
}

type encryptionSetCmd struct {
	Scheme            string `arg:"" enum:"none,cbcs,cenc,cbcs-cenc,aes-128" help:"cbcs or cenc for HLS and DASH, cbcs-cenc for cbcs in HLS and cenc in DASH, aes-128 for HLS alone, or none."`
	encryptionSubject `embed:""`
}

// Help implements kong's HelpProvider.
func (encryptionSetCmd) Help() string {
	return `It takes effect at once, and edges purge what they have cached. Viewers have to start their players
again. The name need not exist yet.

Examples:
  weir encryption set cbcs --channel news
  weir encryption set cbcs --all
  weir encryption set none --video trailer`
}

// Run implements the command.
func (c *encryptionSetCmd) Run(ctx context.Context, e env) error { return c.set(ctx, e, c.Scheme) }

type encryptionResetCmd struct {
	encryptionSubject `embed:""`
}

// Run implements the command.
func (c *encryptionResetCmd) Run(ctx context.Context, e env) error { return c.set(ctx, e, "") }

type encryptionKeysCmd struct {
	Channel       string `xor:"subject" channel:"" placeholder:"NAME" help:"A channel, with the keys that it has now and will have next."`
	Video         string `xor:"subject" placeholder:"NAME" help:"A video or an asset."`
	operatorFlags `embed:""`
}

// Run implements the command.
func (c *encryptionKeysCmd) Run(ctx context.Context, e env) error {
	kind, name := "channels", c.Channel
	if c.Video != "" {
		kind, name = "videos", c.Video
	} else if name == "" {
		return usageError{errors.New("say whose keys: --channel NAME or --video NAME")}
	}
	return askOrigin(&c.operatorFlags, e, func(a *api.Client) (api.ContentKeys, error) { return a.ContentKeys(ctx, kind, name) }, printContentKeys)
}

func printContentKeys(e env, all api.ContentKeys) error {
	t := newTable()
	t.line("KEY ID", "SCHEME", "TRACKS", "UNTIL")
	for _, key := range all.Keys {
		until := "-"
		if !key.Until.IsZero() {
			until = key.Until.Format(time.RFC3339)
		}
		t.line(key.ID, key.Scheme, strings.Join(key.Tracks, ","), until)
	}
	return t.print(e.out)
}
