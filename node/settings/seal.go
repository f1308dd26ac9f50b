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

// An edgeDocument is a document as the directory has it, where a CDN can read it. The settings with secrets are not among
// its clear ones.
type edgeDocument struct {
	document
	// Each of these has its settings once for each secret of subscribers that counts. It is empty if the service has no such
	// setting, but never missing, since an edge of 1.1 would then keep the values that it has.
	Sealed       [][]byte `json:"sealed,omitzero"`
	SealedAlerts [][]byte `json:"sealed_alerts,omitzero"`
}

// An envelope is a field of an edgeDocument, with the keys of the settings that it holds.
type envelope struct {
	sealed *[][]byte
	keys   []string
}

// pricesKey has the CDNs' prices in their envelope. An edge of 1.1 ignores it, whereas it refuses an entry with a price.
const pricesKey = "cdn_prices"

// envelopes returns both envelopes. Edges of 1.1 look for each key in its own.
func (d *edgeDocument) envelopes() []envelope {
	return []envelope{{&d.Sealed, []string{config.CDNsKey}}, {&d.SealedAlerts, []string{config.AlertsKey, config.HeartbeatKey}}}
}

// seal takes the secret settings out of d, which must be the caller's own, and encrypts them for each of the secrets.
func seal(d *document, secrets []string) *edgeDocument {
	out := &edgeDocument{document: *d}
	for _, e := range out.envelopes() {
		*e.sealed = [][]byte{}
		values := config.Values{}
		e.copy(values, d.Settings)
		if len(values) == 0 {
			continue
		}
		for key := range values {
			delete(d.Settings, key)
		}
		if list, prices := config.CutCDNPrices(values[config.CDNsKey]); len(prices) > 0 {
			values[config.CDNsKey], values[pricesKey] = list, prices
		}
		for _, secret := range secrets {
			*e.sealed = append(*e.sealed, sealer(secret).Seal(nil, nil, encode(values), nil))
		}
	}
	return out
}

// unseal puts the secret settings back among the others.
func (d *edgeDocument) unseal(secrets []string) error {
	for _, e := range d.envelopes() {
		values, err := e.open(secrets)
		if err != nil {
			return err
		}
		config.AddCDNPrices(values[config.CDNsKey], values[pricesKey])
		e.copy(d.Settings, values)
	}
	return nil
}

func (e envelope) open(secrets []string) (config.Values, error) {
	if len(*e.sealed) == 0 {
		return nil, nil
	}
	for _, secret := range secrets {
		for _, sealed := range *e.sealed {
			var values config.Values
			if text, err := sealer(secret).Open(nil, nil, sealed, nil); err == nil && json.Unmarshal(text, &values) == nil {
				return values, nil
			}
		}
	}
	return nil, errors.New("it cannot decrypt its origins' " + e.keys[0] + ": give them the same subscribers.secret_file")
}

// copy copies those of the envelope's settings that are set.
func (e envelope) copy(to, from config.Values) {
	for _, key := range e.keys {
		if value, set := from[key]; set {
			to[key] = value
		}
	}
}

// keys returns those of the settings that d has and that viewers would miss, sealed or not.
func (d *edgeDocument) keys() []string {
	all := slices.Collect(maps.Keys(d.Settings))
	if len(d.Sealed) > 0 {
		all = append(all, config.CDNsKey)
	}
	return all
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
