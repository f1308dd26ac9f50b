package kubernetes

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"testing"
	"time"

	"golang.org/x/net/dns/dnsmessage"
	core "k8s.io/api/core/v1"
	networking "k8s.io/api/networking/v1"
)

// The addresses from which the tests speak; 198.18.0.0/15 is set aside for benchmarks (RFC 2544).
const (
	nodeAddr       = "198.18.0.1" // the kubelet and DNS
	prometheusAddr = "198.18.0.2" // a pod in the namespace monitoring
	viewerAddr     = "198.18.0.3" // outside the cluster
	publicName     = "tv.example.com"
)

// layNetwork makes the bridge that all pods are at, and serves DNS there.
func (c *cluster) layNetwork() {
	shell(c.t, "/", `mount -t proc proc /proc; mount -t tmpfs none /run; mkdir /run/netns
		ip link set lo up; ip link add br0 group 1 address 02:00:00:00:00:01 type bridge; ip link set br0 up
		for a in `+nodeAddr+" "+prometheusAddr+" "+viewerAddr+`; do ip addr add $a/16 dev br0; done`)
	conn, err := net.ListenPacket("udp", nodeAddr+":53")
	check(c.t, err)
	c.t.Cleanup(func() { check(c.t, conn.Close()); shell(c.t, "/", "ip link del group 1") }) // the pods' links too
	go func() {
		buf := make([]byte, 1500)
		for {
			n, from, err := conn.ReadFrom(buf)
			if err != nil {
				return
			}
			var m dnsmessage.Message
			if m.Unpack(buf[:n]) != nil || len(m.Questions) != 1 {
				continue
			}
			if answer, err := c.answer(m).Pack(); err == nil {
				_, _ = conn.WriteTo(answer, from) // the resolver asks again
			}
		}
	}()
}

func (c *cluster) answer(m dnsmessage.Message) *dnsmessage.Message {
	q := m.Questions[0]
	m.Response, m.Authoritative, m.RecursionAvailable, m.Additionals = true, true, true, nil
	c.mu.Lock()
	defer c.mu.Unlock()
	addrs := c.records[q.Name.String()]
	if len(addrs) == 0 {
		m.RCode = dnsmessage.RCodeNameError
	}
	for _, a := range addrs {
		if q.Type == dnsmessage.TypeA {
			m.Answers = append(m.Answers, dnsmessage.Resource{
				Header: dnsmessage.ResourceHeader{Name: q.Name, Class: q.Class, TTL: 5},
				Body:   &dnsmessage.AResource{A: netip.MustParseAddr(a).As4()},
			})
		}
	}
	return &m
}

// publish has DNS answer for the headless Services with the pods that run now.
func (c *cluster) publish() {
	records := map[string][]string{}
	for _, s := range each[*core.Service](c.objects) {
		name := s.Name + "." + s.Namespace + ".svc.cluster.local."
		for _, p := range c.behind(s) {
			if s.Spec.ClusterIP == core.ClusterIPNone {
				records[name] = append(records[name], p.addr)
			}
			if p.set != nil && p.set.ServiceName == s.Name {
				records[p.host+"."+name] = []string{p.addr}
			}
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.records = records
}

// enforce does for each pod what a network plugin does with the NetworkPolicies.
func (c *cluster) enforce() {
	var script strings.Builder
	for _, p := range c.pods {
		rules, last := []string{"iif lo accept", "ct state established,related accept", "ip saddr " + nodeAddr + " accept"}, ""
		for _, policy := range each[*networking.NetworkPolicy](c.objects) {
			if !matches(c.t, &policy.Spec.PodSelector, p.Labels) {
				continue
			}
			last = "meta l4proto tcp reject with tcp reset; drop"
			for _, rule := range policy.Spec.Ingress {
				for _, port := range rule.Ports {
					for _, from := range c.sources(rule.From) {
						protocol := protocolOf(port)
						rules = append(rules, fmt.Sprintf("ip saddr %s %s dport %d accept", from, strings.ToLower(string(protocol)), p.port(port.Port.StrVal, protocol)))
					}
				}
			}
		}
		fmt.Fprintf(&script, "nsenter --net=%s nft -f - <<'END'\nflush ruleset\ntable ip policies {\nchain in {\ntype filter hook input priority 0\n%s\n%s\n}\n}\nEND\n",
			p.netns(), strings.Join(rules, "\n"), last)
	}
	shell(c.t, "/", script.String())
}

// sources returns the addresses that a rule lets in.
func (c *cluster) sources(peers []networking.NetworkPolicyPeer) (addrs []string) {
	if len(peers) == 0 {
		return []string{"0.0.0.0/0"}
	}
	for _, peer := range peers {
		if matches(c.t, peer.NamespaceSelector, map[string]string{core.LabelMetadataName: "monitoring"}) {
			addrs = append(addrs, prometheusAddr)
		}
		for _, p := range c.pods {
			if peer.NamespaceSelector == nil && matches(c.t, peer.PodSelector, p.Labels) {
				addrs = append(addrs, p.addr)
			}
		}
	}
	return addrs
}

func protocolOf(p networking.NetworkPolicyPort) core.Protocol {
	return *cmp.Or(p.Protocol, new(core.ProtocolTCP))
}

func dial(ctx context.Context, from, to string) (net.Conn, error) {
	d := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(from)}, Timeout: 10 * time.Second}
	return d.DialContext(ctx, "tcp", to)
}

// clientAt returns a client that connects from one of the tests' addresses.
func clientAt(from string) *http.Client {
	return &http.Client{Timeout: 20 * time.Second, Transport: &http.Transport{
		DisableKeepAlives: true,
		DialContext:       func(ctx context.Context, _, to string) (net.Conn, error) { return dial(ctx, from, to) },
	}}
}

// get returns the body of a response, and an error unless that is 200 and whole.
func get(client *http.Client, url string) (string, error) { return getWith(client, url, nil) }

func getWith(client *http.Client, url string, header http.Header) (string, error) {
	req, err := http.NewRequest(http.MethodGet, url, nil)
	if err != nil {
		return "", err
	}
	maps.Copy(req.Header, header)
	resp, err := client.Do(req)
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err == nil && resp.StatusCode != http.StatusOK {
		err = fmt.Errorf("GET %s: %s: %s", url, resp.Status, body)
	}
	return string(body), err
}

// checkClosed tries each TCP port of each pod from outside the cluster.
func (c *cluster) checkClosed(t *testing.T) {
	for _, p := range c.pods {
		for _, port := range p.container().Ports {
			if port.Protocol == core.ProtocolUDP {
				continue
			}
			public := p.name == "weir-edge" && strings.HasPrefix(port.Name, "http") || port.Name == "rtmp"
			for from, want := range map[string]bool{nodeAddr: true, viewerAddr: public} {
				conn, err := dial(t.Context(), from, p.at(port.Name))
				if err == nil {
					check(t, conn.Close())
				}
				if (err == nil) != want {
					t.Errorf("the port %s of %s, from %s: open is %t (%v), want %t", port.Name, p.host, from, err == nil, err, want)
				}
			}
		}
	}
}
