package kubernetes

import (
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	core "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"sigs.k8s.io/yaml"
)

const adminToken = "--admin-token=/run/secrets/weir/admin.token"

// The page's installation, with all components, from its first start to the loss of all its edges. Viewers
// see no failed request while an edge and an origin are replaced.
func TestTheRenderedPodsServeViewers(t *testing.T) {
	needPods(t)
	t.Parallel()
	page := followPage(t)
	c := newCluster(t, page.everything(t, "tv"))

	// At the first start no name resolves. A pod that waited for one before it got ready might wait for ever.
	for _, w := range c.objects.workloads() {
		c.add(w, []int{0, 1, 2}[:c.replicas(w)]...)
	}
	for _, p := range c.pods {
		p.awaitReady(t)
		checkConfig(t, p)
	}
	c.publish()
	c.awaitMembers(t)
	compared := time.Now().Add(30 * time.Second) // by then nodes warn of their differences
	c.checkClosed(t)
	census := c.of("weir-census")[0]
	checkExec(t, page, c)

	b := &balancer{service: named[*core.Service](t, c.objects, "weir-edge"), roots: x509.NewCertPool()}
	b.roots.AppendCertsFromPEM([]byte(read(t, page.dir, "tv/tls.crt")))
	b.set(c.behind(b.service)...)
	c.publishByRTMP(t, "weir-encoder", 0, strings.Fields(read(t, page.dir, "tv/keys/publishers.keys"))[1])
	live := "/t/" + strings.TrimSpace(shell(t, page.dir, "weir token sign --key tv/keys/k1.pem --id k1 --path /live/ --ttl 1h")) + "/live/"
	c.awaitOrigins(t)
	for _, edge := range c.behind(b.service) {
		eventually(t, "the channel plays through "+edge.host, func() error {
			_, err := play(clientAt(viewerAddr), "http://"+edge.at("http")+live+"test/index.m3u8")
			return err
		})
	}
	if _, err := play(b.client(false), "http://"+publicName+"/live/test/index.m3u8"); err == nil {
		t.Error("a viewer without a token is served")
	}
	viewers := watch(t, b, live+"test/index.m3u8")
	viewers.goesOn(t)

	// A step of a rolling update; its second half is a scale-down.
	old := c.of("weir-edge")[0]
	fresh := c.add(old.workload, 0)[0]
	c.publish()
	fresh.awaitReady(t)
	c.checkAutoscaler(t, page.dir, fresh)
	b.set(c.behind(b.service)...)
	ended := old.terminate(t)
	time.Sleep(2 * time.Second) // for so long nodes still send connections to an endpoint that is gone
	b.set(slices.DeleteFunc(c.behind(b.service), func(p *pod) bool { return p == old })...)
	if _, err := old.probe(old.container().ReadinessProbe); err == nil {
		t.Error("an edge that drains is ready")
	}
	if _, err := old.probe(old.container().LivenessProbe); err != nil {
		t.Errorf("an edge that drains does not live: %v", err)
	}
	ended()
	c.remove(old)
	c.awaitMembers(t)
	eventually(t, "what OBS pushes plays", func() error {
		_, err := play(b.client(false), "http://"+publicName+live+"studio/index.m3u8")
		return err
	})

	// The preferred origin is replaced, and finds its channel on its volume before the encoder or its
	// peer finds it. It catches up once its name resolves, which must not wait for it to be ready.
	origin := c.of("weir-origin")[0]
	origin.terminate(t)()
	c.remove(origin)
	viewers.goesOn(t)
	origin = c.add(origin.workload, 0)[0]
	eventually(t, "the new origin has started", func() error {
		_, err := origin.probe(origin.container().StartupProbe)
		return err
	})
	if out, err := origin.exec("weir", "channel", "list"); err != nil || !strings.Contains(out, "test") {
		t.Errorf("the new origin has lost the channel: %s%v", out, err)
	}
	c.publish()
	origin.awaitReady(t)
	viewers.goesOn(t)
	c.awaitOrigins(t)
	c.checkMirrored(t, viewers.latest.Load().(string), strings.Fields(read(t, page.dir, "tv/keys/pull.key"))[1])
	viewers.stop()
	time.Sleep(time.Until(compared))
	c.awaitMembers(t)

	// All edges go at once. The totals and the revocations come back from the census's volume.
	_, err := fresh.exec("weir", "token", "revoke", "--subject=ann", adminToken)
	check(t, err)
	sent, err := sentBytes(census)
	if err != nil || sent == 0 {
		t.Fatalf("the edge that stopped has left %d bytes in the totals: %v", sent, err)
	}
	for _, edge := range c.of("weir-edge") {
		edge.kill()
		c.remove(edge)
	}
	census.terminate(t)()
	c.remove(census)
	census, fresh = c.add(census.workload, 0)[0], c.add(fresh.workload, 0)[0]
	c.publish()
	eventually(t, "totals and revocations are back", func() error {
		if n, err := sentBytes(census); n < sent {
			return fmt.Errorf("%d of %d bytes: %v", n, sent, err)
		}
		return adminHas(t, fresh, "/api/v1/revocations", `"ann"`)
	})
	for _, p := range slices.Concat(c.of("weir-encoder"), c.of("weir-census")) {
		p.terminate(t)()
	}
}

// checkConfig compares the config in force with what the manifest grants.
func checkConfig(t *testing.T, p *pod) {
	if found := p.complaints(t); len(found) > 0 {
		t.Errorf("%s complains at its start: %q", p.host, found)
	}
	text, err := p.admin(t, "/debug/config")
	check(t, err)
	var config struct {
		Drain        struct{ Delay, Wait, Timeout string }
		Cache, Store struct{ Memory string }
	}
	check(t, yaml.Unmarshal([]byte(text), &config))
	longest, err := time.ParseDuration(config.Drain.Delay + config.Drain.Wait + config.Drain.Timeout + "8s")
	check(t, err)
	if longest >= p.afterSIGTERM() {
		t.Errorf("%s may need %s to stop, and is killed after %s", p.host, longest, p.afterSIGTERM())
	}
	media, err := resource.ParseQuantity(strings.TrimSuffix(config.Cache.Memory+config.Store.Memory, "B"))
	check(t, err)
	if limit := p.container().Resources.Limits.Memory(); media.Value() > limit.Value()/10*7 {
		t.Errorf("%s keeps %s of media in %s of memory", p.host, &media, limit)
	}
}

// awaitMembers waits until each edge knows all others, and warns of nothing.
func (c *cluster) awaitMembers(t *testing.T) {
	t.Helper()
	members := slices.Concat(c.of("weir-edge"), c.of("weir-census"))
	for _, p := range members {
		eventually(t, p.host+" finds the others", func() error {
			text, err := p.admin(t, "/-/ready") // a probe gets only the state
			var status struct {
				Members  int
				Warnings []string
			}
			if err == nil {
				err = json.Unmarshal([]byte(text), &status)
			}
			if err == nil && (status.Members != len(members) || len(status.Warnings) > 0) {
				err = fmt.Errorf("want %d members: %s", len(members), text)
			}
			return err
		})
	}
}

// awaitOrigins waits until the encoder's channel is on both origins, as the operator's page shows them.
func (c *cluster) awaitOrigins(t *testing.T) {
	t.Helper()
	eventually(t, "both origins have the channel, and are in sync", func() error {
		text, err := c.of("weir-census")[0].admin(t, "/api/v1/origins")
		if err == nil && (strings.Count(text, `"channel": "test"`) != 2 || strings.Count(text, `"in_sync"`) != 2) {
			err = errors.New(text)
		}
		return err
	})
}

// checkMirrored checks that both origins have the same bytes for a segment that a viewer has played.
func (c *cluster) checkMirrored(t *testing.T, segment, pullKey string) {
	t.Helper()
	_, path, _ := strings.Cut(segment, "/live/")
	var bodies []string
	for _, p := range c.of("weir-origin") {
		body, err := getWith(clientAt(nodeAddr), "http://"+p.at("http")+"/live/"+path, http.Header{"Weir-Pull-Key": {pullKey}})
		check(t, err)
		bodies = append(bodies, body)
	}
	if bodies[0] != bodies[1] {
		t.Errorf("the origins have different bytes for %s", path)
	}
}

// checkExec runs what the page has kubectl exec run.
func checkExec(t *testing.T, page *checkout, c *cluster) {
	census := c.of("weir-census")[0]
	for _, line := range page.notRun {
		if _, command, ok := strings.Cut(line, " exec "+census.host+" -- "); ok {
			out, err := census.exec(strings.Fields(command)...)
			check(t, err)
			for _, edge := range c.of("weir-edge") {
				if !strings.Contains(out, edge.host) {
					t.Errorf("%s does not show %s:\n%s", command, edge.host, out)
				}
			}
			return
		}
	}
	t.Errorf("the page runs nothing in %s", census.host)
}

// publishByRTMP pushes video to one of the pods behind a Service until the test ends.
func (c *cluster) publishByRTMP(t *testing.T, name string, pod int, key string) {
	service := named[*core.Service](t, c.objects, name)
	port := service.Spec.Ports[slices.IndexFunc(service.Spec.Ports, func(p core.ServicePort) bool { return p.Name == "rtmp" })]
	cmd := exec.Command("ffmpeg", "-v", "quiet", "-re", "-f", "lavfi", "-i", "testsrc=160x90:r=10", "-pix_fmt", "yuv420p", "-c:v", "libx264",
		"-tune", "zerolatency", "-g", "10", "-f", "flv", "rtmp://"+c.behind(service)[pod].at(port.TargetPort.StrVal)+"/live/"+key)
	check(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Process.Kill(); _ = cmd.Wait() }) // it has ended if the encoder has
}

// adminHas returns an error unless a pod's admin listener answers with a text that contains want.
func adminHas(t *testing.T, p *pod, path, want string) error {
	text, err := p.admin(t, path)
	if err == nil && !strings.Contains(text, want) {
		err = fmt.Errorf("%s of %s lacks %s: %s", path, p.host, want, text)
	}
	return err
}

// sentBytes returns the sum of the day totals that an edge has.
func sentBytes(p *pod) (sum int64, err error) {
	out, err := p.exec("weir", "viewers", "--days", "--json")
	if err != nil {
		return 0, err
	}
	var totals struct{ Days []struct{ Bytes int64 } }
	err = json.Unmarshal([]byte(out), &totals)
	for _, day := range totals.Days {
		sum += day.Bytes
	}
	return sum, err
}
