package listeners

import (
	"crypto/tls"
	"log/slog"

	"github.com/prometheus/client_golang/prometheus"

	"weir/edge/acme"
	"weir/edge/cluster"
	"weir/node/config"
	"weir/node/system/listen"
)

// An Identity is where the certificates of a node come from.
type Identity struct {
	TLS         *config.TLS
	Cluster     *config.Cluster       // nil: the node is an origin
	Name        string                // of the node
	Peers       func() []cluster.Peer // likewise; called only while cluster has a secret
	IsPermanent func() bool           // likewise; whether the edge is not autoscaled
}

// OpenCertificates loads the certificates of files, and those that a CA has issued before.
func (v *Viewers) OpenCertificates(id Identity, log *slog.Logger, reg prometheus.Registerer) (err error) {
	var challenges *listen.ACME
	if id.TLS.ACME.On() {
		v.ACME, err = acme.New(acme.Options{Settings: v.acmeSettings(id), Dir: id.TLS.ACME.Directory(id.Cluster), Edge: id.Name, Peers: id.Peers, Lasting: id.IsPermanent,
			Use: func(all []tls.Certificate) { v.Certificates.UseIssued(all) }, Log: log, Registerer: reg})
		if err != nil {
			return err
		}
		challenges = &listen.ACME{Protocol: acme.Protocol, Prove: v.ACME.Prove, Orders: v.ACME.Orders}
	}
	v.Certificates, err = listen.NewCertificates(listen.CertificateOptions{Files: certificateFilesOf(id.TLS, id.Cluster), ACME: challenges, Log: log, Registerer: reg,
		Load: LoadCertificate, Sockets: v.sockets, Name: v.Name})
	if err == nil && v.ACME != nil {
		v.Certificates.UseIssued(v.ACME.Certificates())
	}
	return err
}

// LoadCertificate reads a certificate and its key by the rules of the config.
func LoadCertificate(p listen.KeyPair) (tls.Certificate, error) {
	c, err := config.LoadCertificate(config.KeyPair{CertFile: p.CertFile, KeyFile: p.KeyFile})
	if err != nil {
		return tls.Certificate{}, err
	}
	return c.TLS(), nil
}

func (v *Viewers) acmeSettings(id Identity) acme.Settings {
	a := &id.TLS.ACME
	s := acme.Settings{Names: a.Names, CA: a.CA, Roots: a.Roots.Pool(), Email: a.Email, BindingID: a.EABKeyID, BindingKey: a.EABKey}
	s.HTTP, s.TLS = v.Addrs()
	if id.TLS.ClientCAFile != "" {
		s.TLS = "" // the CA has no client certificate
	}
	if id.Cluster != nil && id.Cluster.Secret != "" {
		s.Secrets = append([]string{id.Cluster.Secret}, id.Cluster.Accept...)
	}
	return s
}

// certificateFilesOf returns what a TLS listener is made of. The secrets of the node's cluster seal
// session tickets unless t has its own; cluster is nil for an origin.
func certificateFilesOf(t *config.TLS, cluster *config.Cluster) listen.Files {
	f := listen.Files{ClientCAs: t.ClientCA.Pool(), TicketSecrets: t.TicketSecrets}
	if len(f.TicketSecrets) == 0 && cluster != nil && cluster.Secret != "" {
		f.TicketSecrets = append([]string{cluster.Secret}, cluster.Accept...)
	}
	if t.MinVersion == "1.3" {
		f.MinVersion = tls.VersionTLS13
	}
	for _, p := range t.Pairs() {
		pair := listen.KeyPair{CertFile: p.CertFile, KeyFile: p.KeyFile}
		if p.CertFile != t.CertFile {
			pair.ConfigKey = "tls.certificates"
		}
		f.Pairs = append(f.Pairs, pair)
	}
	return f
}
