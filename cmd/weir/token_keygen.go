package main

import (
	"errors"
	"fmt"
	"os"

	"weir/node/config"
	"weir/token"
)

type keygenCmd struct {
	Alg     string `enum:"ES256,EdDSA,HS256,RS256,PS256" default:"ES256" help:"ES256, EdDSA, HS256, RS256 or PS256. With HS256 the one secret both signs and verifies."`
	ID      string `name:"id" placeholder:"NAME" help:"Name of the key, which tokens carry as kid (default: the name of --out)."`
	Out     string `placeholder:"NAME" default:"weir-token" help:"Write NAME.pem and NAME.pub.pem (HS256: NAME.secret)."`
	Private string `placeholder:"FILE" help:"File for the private key instead."`
	Public  string `placeholder:"FILE" help:"File for the public key instead."`
	Force   bool   `help:"Overwrite files that exist."`
}

// Help implements kong's HelpProvider.
func (keygenCmd) Help() string {
	return `Writes the key pair and prints the line for tokens.keys in the config. It does not overwrite files unless
--force is given.

Examples:
  weir token keygen --out k1
  weir token keygen --alg EdDSA --id k2 --private /root/k2.pem --public /etc/weir/k2.pub.pem`
}

// Run implements the command.
func (c *keygenCmd) Run(e env) error {
	private, public := c.Private, c.Public
	if private == "" {
		private = c.Out + map[bool]string{true: ".secret", false: ".pem"}[c.Alg == "HS256"]
	}
	if public == "" && c.Alg != "HS256" {
		public = c.Out + ".pub.pem"
	}
	if c.Alg == "HS256" && c.Public != "" {
		return usageError{errors.New("--public: HS256 has no public key, edges get the secret itself")}
	}
	id := c.ID
	if id == "" {
		id = config.KeyID(private)
	}
	priv, pub, err := token.GenerateKey(token.Alg(c.Alg), id)
	if err != nil {
		return usageError{err}
	}
	file, files := private, []newFile{{private, priv, 0o600}}
	if public != "" {
		file, files = public, append(files, newFile{public, pub, 0o644})
	}
	if err := writeNew(c.Force, files...); err != nil {
		return err
	}
	fmt.Fprintf(e.out, "# weir.yaml below edge, edge.yaml, or: weir edge --token-key %s\ntokens: {keys: [{id: %s, alg: %s, file: %s}]}\n", file, id, c.Alg, file)
	return nil
}

type newFile struct {
	name string
	text []byte
	mode os.FileMode
}

// writeNew writes all files, or none if one of them fails. Files that exist are an error, unless force
// replaces them, which it does by renaming when all new ones are complete.
func writeNew(force bool, files ...newFile) (err error) {
	var made []string
	defer func() {
		if err != nil {
			for _, name := range made {
				_ = os.Remove(name)
			}
		}
	}()
	for _, f := range files {
		name := f.name
		if force {
			name += ".new"
		}
		to, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, f.mode)
		if errors.Is(err, os.ErrExist) {
			return fmt.Errorf("%s exists, and tokens in use may depend on it: choose another name, or give --force", name)
		}
		if err != nil {
			return err
		}
		made = append(made, name)
		_, err = to.Write(f.text)
		if err = errors.Join(err, to.Close()); err != nil {
			return err
		}
	}
	for i, f := range files {
		if made[i] != f.name {
			if err := os.Rename(made[i], f.name); err != nil {
				return err
			}
		}
	}
	return nil
}
