package settings

import (
	"encoding/json"
	"errors"
	"maps"
	"slices"

	"weir/internal/protocol/api"
	"weir/internal/protocol/secret"
	"weir/node/config"
)

// An edgeDocument is a document as the directory has it, which may pass a proxy. The settings with secrets are not among
// its clear ones.
type edgeDocument struct {
	document
	// Each of these has its settings once for each secret of subscribers that counts. It is missing if there are none.
	Sealed       secret.Sealed `json:"sealed,omitzero"`
	SealedAlerts secret.Sealed `json:"sealed_alerts,omitzero"`
}

// An envelope is a field of an edgeDocument, with the keys of the settings that it holds.
type envelope struct {
	sealed *secret.Sealed
	keys   []string
}

// pricesKey has the CDNs' prices in their envelope, beside the entries. COMPAT(1.2): only such an origin sends it.
const pricesKey = "cdn_prices"

// sealedUse names the settings among the things that are sealed.
const sealedUse = "settings"

// envelopes returns both envelopes, which together hold each setting of edges that has a secret.
func (d *edgeDocument) envelopes() []envelope {
	alerts := []string{config.AlertsKey, config.HeartbeatKey}
	others := slices.DeleteFunc(config.SecretSettings(api.OnEdge), func(key string) bool { return slices.Contains(alerts, key) })
	return []envelope{{&d.Sealed, others}, {&d.SealedAlerts, alerts}}
}

// seal takes the secret settings out of d, which must be the caller's own, and encrypts them for each of the secrets.
func seal(d *document, secrets []string) *edgeDocument {
	out := &edgeDocument{document: *d}
	for _, e := range out.envelopes() {
		values := config.Values{}
		e.copy(values, d.Settings)
		if len(values) == 0 {
			continue
		}
		for key := range values {
			delete(d.Settings, key)
		}
		*e.sealed = secret.Seal(sealedUse, encode(values), secrets)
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
	var values config.Values
	if text, ok := e.sealed.Open(sealedUse, secrets); ok && json.Unmarshal(text, &values) == nil {
		return values, nil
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
