package settings

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"maps"
	"slices"

	"weir/node/config"
)

// An edgeDocument is a document as the directory has it, where a CDN can read it. The setting with the CDNs' keys is
// not among its clear ones.
type edgeDocument struct {
	document
	// Sealed has that setting once for each secret of subscribers that counts. It is empty if the service has no such
	// setting, and nil if the origin is of a release that does not know it.
	Sealed [][]byte `json:"sealed,omitzero"`
}

// seal takes the secret setting out of d, which must be the caller's own, and encrypts it for each of the secrets.
func seal(d *document, secrets []string) *edgeDocument {
	value, set := d.Settings[config.CDNsKey]
	delete(d.Settings, config.CDNsKey)
	out := &edgeDocument{*d, [][]byte{}}
	if !set {
		return out
	}
	text := encode(config.Values{config.CDNsKey: value})
	for _, secret := range secrets {
		out.Sealed = append(out.Sealed, sealer(secret).Seal(nil, nil, text, nil))
	}
	return out
}

// unseal puts the secret setting back among the others.
func (d *edgeDocument) unseal(secrets []string) error {
	if len(d.Sealed) == 0 {
		return nil
	}
	for _, secret := range secrets {
		for _, sealed := range d.Sealed {
			var values config.Values
			if text, err := sealer(secret).Open(nil, nil, sealed, nil); err == nil && json.Unmarshal(text, &values) == nil {
				d.takeSecret(values)
				return nil
			}
		}
	}
	return errors.New("it cannot decrypt its origins' " + config.CDNsKey + ": give them the same subscribers.secret_file")
}

// keys returns those of the settings that d has, sealed or not.
func (d *edgeDocument) keys() []string {
	all := slices.Collect(maps.Keys(d.Settings))
	if len(d.Sealed) > 0 {
		all = append(all, config.CDNsKey)
	}
	return all
}

// takeSecret gives d the secret setting of other values, if they have it.
func (d *edgeDocument) takeSecret(from config.Values) {
	if value, set := from[config.CDNsKey]; set {
		d.Settings[config.CDNsKey] = value
	}
}

// sealer returns AES-256-GCM with a key of its own. No proof equals that key, since proofs have another label.
func sealer(secret string) cipher.AEAD {
	h := hmac.New(sha256.New, []byte(secret))
	h.Write([]byte("weir sealed settings\n"))
	block, _ := aes.NewCipher(h.Sum(nil))          // it takes 32 bytes
	aead, _ := cipher.NewGCMWithRandomNonce(block) // it takes AES
	return aead
}

// checkSealable returns an error if the node is an origin that has CDNs, and no secret to seal them with.
func (k *Keeper) checkSealable(d *document) error {
	if cdns, _ := d.Settings[config.CDNsKey].([]any); len(cdns) == 0 {
		return nil
	}
	_, loaded := k.o.Node.Configs()
	if origin, ok := loaded.(*config.Origin); ok && !origin.Subscribers.On() {
		return errors.New("it has secrets, which this origin can send only encrypted: give the origin and its edges the same subscribers.secret_file")
	}
	return nil
}
