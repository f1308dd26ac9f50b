package kubernetes

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	core "k8s.io/api/core/v1"
)

// The page's fleet, with all components. Its channels continue when their origin's node is lost, and the pod that replaces
// that origin takes its place in the fleet. The test is not parallel, since a process has room for one cluster.
func TestTheRenderedFleetSurvivesAnOrigin(t *testing.T) {
	needPods(t)
	page := followPage(t)
	c := newCluster(t, page.everything(t, "fleet"))
	database := c.addOf("weir-postgres", 0)[0]
	database.awaitReady(t)
	origins := c.addOf("weir-origin", []int{0, 1, 2}[:c.replicas(c.workload("weir-origin"))]...)
	for _, p := range origins {
		p.awaitReady(t)
	}
	edge, census := c.addOf("weir-edge", 0)[0], c.addOf("weir-census", 0)[0]
	for _, p := range append([]*pod{edge, census}, origins...) {
		p.awaitReady(t)
		checkConfig(t, p)
	}
	c.checkClosed(t)
	c.awaitFleet(t)
	for _, line := range page.notRun {
		if _, command, ok := strings.Cut(line, " exec "+origins[0].host+" -- "); ok {
			_, err := origins[0].exec(strings.Fields(command)...)
			check(t, err)
		}
	}
	for _, o := range origins {
		for _, p := range []*pod{edge, census} {
			eventually(t, p.host+" reaches "+o.host, func() error {
				return adminHas(t, p, "/metrics", o.host+`.weir-origin:8080"`)
			})
		}
		eventually(t, "the operator's page shows "+o.host, func() error { return adminHas(t, census, "/api/v1/origins", o.host) })
	}

	// OBS reaches an origin that survives, and each origin serves what another has.
	lost := c.originOf(t, origins[0], "test")
	ingest := c.behind(named[*core.Service](t, c.objects, "weir-ingest"))
	door := slices.IndexFunc(ingest, func(p *pod) bool { return p != lost })
	c.publishByRTMP(t, "weir-ingest", door, "studio?key="+read(t, page.dir, "fleet/keys/encoder.key"))
	live := "/t/" + strings.TrimSpace(shell(t, page.dir, "weir token sign --key fleet/keys/k1.pem --path /live/")) + "/live/"
	plays := func(channel, before string) (segment string) {
		eventually(t, channel+" plays", func() (err error) {
			segment, err = play(clientAt(viewerAddr), "http://"+edge.at("http")+live+channel+"/index.m3u8")
			if err == nil && segment == before {
				err = errors.New("it stalls")
			}
			return err
		})
		return segment
	}
	plays("test", "")
	plays("studio", "")
	for _, p := range origins {
		check(t, adminHas(t, p, "/api/v1/channels/test", `"on_air"`)) // two of them ask through the fleet's port
	}

	lost.kill()
	c.remove(lost)
	eventually(t, "the channel moves", func() error {
		if c.originOf(t, ingest[door], "test") == nil {
			return errors.New("it is on the lost origin")
		}
		return nil
	})
	plays("test", plays("test", plays("test", "")))
	plays("studio", plays("studio", ""))
	c.addOf(lost.name, slices.Index(origins, lost))[0].awaitReady(t)
	c.awaitFleet(t)
}

func (c *cluster) workload(name string) workload {
	all := c.objects.workloads()
	return all[slices.IndexFunc(all, func(w workload) bool { return w.name == name })]
}

// addOf starts pods of a workload, and gives them their names in DNS.
func (c *cluster) addOf(name string, ordinals ...int) []*pod {
	defer c.publish()
	return c.add(c.workload(name), ordinals...)
}

// awaitFleet waits until each of three origins sees all alive, and no other node.
func (c *cluster) awaitFleet(t *testing.T) {
	t.Helper()
	for _, p := range c.of("weir-origin") {
		eventually(t, p.host+" sees the fleet", func() error {
			return errors.Join(adminHas(t, p, "/metrics", "weir_fleet_nodes{state=\"alive\"} 3\n"), adminHas(t, p, "/metrics", "weir_fleet_nodes{state=\"dead\"} 0\n"),
				adminHas(t, p, "/metrics", "weir_fleet_misplaced_channels 0\n"))
		})
	}
}

// originOf asks an origin which pod has a channel; nil: none that runs.
func (c *cluster) originOf(t *testing.T, asked *pod, channel string) *pod {
	t.Helper()
	var shown struct{ Placement struct{ Origin string } }
	eventually(t, channel+" is placed", func() error {
		text, err := asked.admin(t, "/api/v1/channels/"+channel)
		if err == nil {
			err = json.Unmarshal([]byte(text), &shown)
		}
		if err == nil && shown.Placement.Origin == "" {
			err = fmt.Errorf("it is not: %s", text)
		}
		return err
	})
	for _, p := range c.pods {
		if shown.Placement.Origin == p.host+"-8083" {
			return p
		}
	}
	return nil
}
