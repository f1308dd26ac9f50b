package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"slices"
	"strings"

	"weir/internal/media"
	"weir/node/config"
	"weir/node/control/secrets"
)

// checkContentKeys reports whether an origin that encrypts, or has done so, has the secret of its keys.
func checkContentKeys(ctx context.Context, e env, file string, nodeArgs []string, quiet bool) (ok bool) {
	cfg, _, err := loadOrigin(file)
	if err != nil {
		return true // it is an edge's
	}
	id, err := secrets.CheckContentSecret(ctx, cfg)
	if id == "" && err == nil && !cfg.Encrypts() {
		return true
	}
	hasPullKey := slices.ContainsFunc(nodeArgs, func(arg string) bool { return strings.HasPrefix(arg, "--pull-key") })
	if cfg.Access.Mode == config.AccessOpen && !hasPullKey && !cfg.DRM.Public {
		fmt.Fprintf(e.err, "warning: %s: access.mode is open, so only edges on this machine receive the keys of encrypted titles: use pull-key, cidr or mtls\n", file)
	}
	secret := cfg.KeySettings(cfg.RecordsFile()).Secret.Name
	if info, err := os.Stat(secret); err == nil && info.Mode().Perm()&0o007 != 0 {
		fmt.Fprintf(e.err, "warning: %s: %s holds a secret and all users of this machine may read it: chmod o-rwx %[2]s\n", file, secret)
	} else if errors.Is(err, fs.ErrPermission) {
		fmt.Fprintf(e.err, "warning: %s: drm.secret_file is not checked: %v\n", file, err)
		return true
	}
	if err != nil {
		fmt.Fprintf(e.err, "%s: %v; without it, %s cannot be served\n", file, err, encryptedTitles(cfg))
	} else if id != "" && !quiet {
		fmt.Fprintf(e.out, "# The secret of content keys has the ID %s, which must be the same on all origins.\n", id)
	}
	return err == nil
}

// encryptedTitles names some of the titles that a config encrypts.
func encryptedTitles(cfg *config.Origin) string {
	const most = 10
	var names []string
	rules := cfg.EncryptionRules()
	for _, title := range slices.Sorted(maps.Keys(rules)) {
		if rules[title] != media.Clear && !strings.HasSuffix(title, "/") && len(names) < most {
			names = append(names, strings.NewReplacer("/live/", "channel ", "/vod/", "video ").Replace(title))
		}
	}
	if names == nil {
		return "encrypted channels and videos"
	}
	return strings.Join(names, ", ") + " and any other encrypted title"
}
