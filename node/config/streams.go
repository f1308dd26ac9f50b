package config

import "time"

// SRT is where encoders push by SRT. It is off while Listen is not given.
type SRT struct {
	Listen         string        `yaml:"listen" kind:"listen"`
	Latency        time.Duration `yaml:"latency" min:"20ms" max:"10s"`
	PassphraseFile string        `yaml:"passphrase_file" kind:"file"`

	Passphrase string `yaml:"-" file:"passphrase_file"`
}

// takesStreams reports whether encoders can push by RTMP, RTMPS or SRT.
func (i *Ingest) takesStreams() bool { return i.RTMP != "" || i.RTMPS != "" || i.SRT.Listen != "" }

// checkStreamPublishers checks the listeners for RTMP, RTMPS and SRT.
func (c *Origin) checkStreamPublishers(s *source) {
	if c.Ingest.takesStreams() && !c.Ingest.Keyed() {
		for key, address := range map[string]string{"ingest.rtmp": c.Ingest.RTMP, "ingest.rtmps": c.Ingest.RTMPS, "ingest.srt.listen": c.Ingest.SRT.Listen} {
			if address != "" && !Loopback(c.Ingest.reached(address)) {
				s.badf(key, "%s can be reached from other machines, and without publisher keys all of them could push: name a file of them in ingest.keys_file (--publish-key FILE), or listen on 127.0.0.1", address)
			}
		}
	}
	switch {
	case c.Ingest.RTMPS == "" || len(c.TLS.Pairs()) > 0 || s.serve:
	case s.encoder:
		s.badf("ingest.rtmps", "%s needs a certificate, and weir encode orders none: name its files in tls.cert_file and tls.key_file", c.Ingest.RTMPS)
	case !c.TLS.ACME.On():
		s.badf("ingest.rtmps", "%s needs a certificate: name its files in tls.cert_file and tls.key_file (--tls-cert FILE --tls-key FILE), or have one ordered by tls.acme", c.Ingest.RTMPS)
	}
	if n := len(c.Ingest.SRT.Passphrase); n > 0 && (n < 10 || n > 79) {
		s.badf("ingest.srt.passphrase_file", "the passphrase has %d characters: SRT wants 10 to 79", n)
	}
}
