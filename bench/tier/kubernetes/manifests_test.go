package kubernetes

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	monitoring "github.com/prometheus-operator/prometheus-operator/pkg/apis/monitoring/v1"
	apps "k8s.io/api/apps/v1"
	autoscaling "k8s.io/api/autoscaling/v2"
	core "k8s.io/api/core/v1"
	networking "k8s.io/api/networking/v1"
	policy "k8s.io/api/policy/v1"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"
	security "k8s.io/pod-security-admission/api"
	admission "k8s.io/pod-security-admission/policy"
)

// Kubernetes accepts a selector or a port that matches nothing, and viewers then get no answer.
func TestEachComponentRendersAndRefersToWhatExists(t *testing.T) {
	t.Parallel()
	c := followPage(t)
	t.Run("example", func(t *testing.T) { checkObjects(t, c.render(t, "tv")) })
	t.Run("example-fleet", func(t *testing.T) { checkObjects(t, c.render(t, "fleet")) })
	pair, fleet := c.everything(t, "tv"), c.everything(t, "fleet")
	t.Run("everything", func(t *testing.T) {
		checkObjects(t, pair)
		checkObjects(t, fleet)
		checkPolicies(t, slices.Concat(pair, fleet))
	})
	t.Run("base", func(t *testing.T) { checkObjects(t, c.with(t, "tv")) })
	components, err := os.ReadDir(filepath.Join(c.dir, "components"))
	check(t, err)
	for _, d := range components {
		t.Run(d.Name(), func(t *testing.T) {
			offers := slices.DeleteFunc([]string{"tv", "fleet"}, func(overlay string) bool {
				return !strings.Contains(read(t, c.dir, overlay, "kustomization.yaml"), "- ../components/"+d.Name()+"\n")
			})
			if len(offers) == 0 || !strings.Contains(read(t, repository, "docs/kubernetes.md"), "| `"+d.Name()+"` |") {
				t.Fatal("the examples or the page do not offer it")
			}
			checkObjects(t, c.with(t, offers[0], d.Name()))
		})
	}
}

func checkObjects(t *testing.T, all objects) {
	for _, w := range all.workloads() {
		checkWorkload(t, all, w)
	}
	for _, s := range each[*core.Service](all) {
		behind := all.selected(t, selectorOf(s))
		if len(behind) == 0 {
			t.Errorf("the Service %s selects no pod", s.Name)
		}
		for _, w := range behind {
			for _, p := range s.Spec.Ports {
				if w.port(p.TargetPort.StrVal, p.Protocol) == 0 {
					t.Errorf("the Service %s leads to the port %s, which %s lacks", s.Name, &p.TargetPort, w.name)
				}
			}
		}
		if s.Spec.Type == core.ServiceTypeLoadBalancer && s.Spec.ExternalTrafficPolicy != core.ServiceExternalTrafficPolicyLocal {
			t.Errorf("the Service %s hides the viewers' addresses", s.Name)
		}
	}
	for _, b := range each[*policy.PodDisruptionBudget](all) {
		if w := all.selected(t, b.Spec.Selector); len(w) != 1 || w[0].name != b.Name {
			t.Errorf("the PodDisruptionBudget %s does not select the workload of its name alone", b.Name)
		}
	}
	for _, a := range each[*autoscaling.HorizontalPodAutoscaler](all) {
		if named[*apps.Deployment](t, all, a.Spec.ScaleTargetRef.Name).Spec.Replicas != nil {
			t.Errorf("%s has replicas, so each apply would undo the autoscaler's work", a.Name)
		}
	}
	for _, m := range each[*monitoring.ServiceMonitor](all) {
		monitored(t, all, m)
	}
	if !named[*core.Service](t, all, "weir-origin").Spec.PublishNotReadyAddresses {
		t.Error("an origin that catches up is not ready, so its peer would not find it")
	}
	if n := named[*apps.Deployment](t, all, "weir-edge").Spec.Strategy.RollingUpdate.MaxUnavailable; n.IntValue() != 0 {
		t.Errorf("an update takes %s edges away before new ones are ready", n)
	}
}

func checkWorkload(t *testing.T, all objects, w workload) {
	selectors := []*meta.LabelSelector{w.selector}
	for _, s := range w.Spec.TopologySpreadConstraints {
		selectors = append(selectors, s.LabelSelector)
	}
	for _, s := range selectors {
		if found := all.selected(t, s); len(found) != 1 || found[0].name != w.name {
			t.Errorf("%s: %v does not select its own pods alone", w.name, s.MatchLabels)
		}
	}
	evaluator, err := admission.NewEvaluator(admission.DefaultChecks(), nil)
	check(t, err)
	restricted := security.LevelVersion{Level: security.LevelRestricted, Version: security.LatestVersion()}
	if r := admission.AggregateCheckResults(evaluator.EvaluatePod(restricted, &w.ObjectMeta, &w.Spec)); !r.Allowed {
		t.Errorf("%s is not restricted: %s", w.name, r.ForbiddenDetail())
	}
	c := w.container()
	if !c.Resources.Limits.Memory().Equal(*c.Resources.Requests.Memory()) || c.Resources.Limits.Memory().IsZero() {
		t.Errorf("%s: weir fills the memory up to its limit, so it has to request as much", w.name)
	}
	for _, p := range []*core.Probe{c.StartupProbe, c.ReadinessProbe, c.LivenessProbe} {
		if p != nil && w.port(portOf(p), core.ProtocolTCP) == 0 {
			t.Errorf("%s has no port %s for its probe", w.name, portOf(p))
		}
	}
	if p := c.StartupProbe; p != nil && p.HTTPGet.Path == "/-/ready" {
		t.Errorf("%s is restarted if it needs long to get ready, as an origin does that copies a DVR", w.name)
	}
	var volumes, mounted []string
	for _, v := range w.Spec.Volumes {
		all.files(t, v)
		volumes = append(volumes, v.Name)
	}
	if w.set != nil {
		for _, claim := range w.set.VolumeClaimTemplates {
			volumes = append(volumes, claim.Name)
		}
		if s := named[*core.Service](t, all, w.set.ServiceName); s.Spec.ClusterIP != core.ClusterIPNone || !matches(t, selectorOf(s), w.Labels) {
			t.Errorf("the Service %s gives the pods of %s no names", s.Name, w.name)
		}
	}
	for _, m := range c.VolumeMounts {
		mounted = append(mounted, m.Name)
	}
	slices.Sort(volumes)
	if !slices.Equal(volumes, slices.Sorted(slices.Values(mounted))) {
		t.Errorf("%s has the volumes %v and mounts %v", w.name, volumes, mounted)
	}
}

// checkPolicies needs all components of both examples, since the policies name the ports of all.
func checkPolicies(t *testing.T, all objects) {
	for _, p := range each[*networking.NetworkPolicy](all) {
		guarded := all.selected(t, &p.Spec.PodSelector)
		if len(guarded) == 0 {
			t.Errorf("the NetworkPolicy %s selects no pod", p.Name)
		}
		for _, w := range guarded {
			for _, rule := range p.Spec.Ingress {
				for _, port := range rule.Ports {
					if !slices.ContainsFunc(guarded, func(x workload) bool { return x.name == w.name && x.port(port.Port.StrVal, protocolOf(port)) != 0 }) {
						t.Errorf("the NetworkPolicy %s opens the port %s, which %s lacks", p.Name, port.Port, w.name)
					}
				}
			}
		}
	}
}

// monitored returns the Service of a ServiceMonitor, and the name of the pods' port that it scrapes.
func monitored(t *testing.T, all objects, m *monitoring.ServiceMonitor) (*core.Service, string) {
	t.Helper()
	for _, s := range each[*core.Service](all) {
		for _, p := range s.Spec.Ports {
			if matches(t, &m.Spec.Selector, s.Labels) && p.Name == m.Spec.Endpoints[0].Port {
				return s, p.TargetPort.StrVal
			}
		}
	}
	t.Fatalf("the ServiceMonitor %s selects no Service with its port", m.Name)
	return nil, ""
}

// The commands that need a cluster name the image, the overlay and the objects that the manifests have.
func TestThePageNamesWhatTheExampleMakes(t *testing.T) {
	t.Parallel()
	c := followPage(t)
	all := c.render(t, "tv")
	namespace := each[*core.Namespace](all)[0]
	if level := namespace.Labels[security.EnforceLevelLabel]; level != string(security.LevelRestricted) {
		t.Errorf("the namespace enforces %q", level)
	}
	in := "kubectl -n " + namespace.Name
	want := []string{
		"kubectl apply -k deploy/kubernetes/tv",
		in + " rollout status statefulset/" + named[*apps.StatefulSet](t, all, "weir-census").Name,
		in + " get service " + named[*core.Service](t, all, "weir-edge").Name,
	}
	for _, w := range all.workloads() {
		want = append(want, "docker build -t "+w.container().Image+" .", "docker push "+w.container().Image)
	}
	for _, line := range want {
		if !slices.Contains(c.notRun, line) {
			t.Errorf("the page lacks %q", line)
		}
	}
}

// New keys would shut out encoders and split the cluster, and keys in a repository are no secret.
func TestKeysAreMadeOnceAndStayOutOfGit(t *testing.T) {
	t.Parallel()
	c := followPage(t)
	before := shell(t, c.dir, "cat tv/keys/*")
	if after := shell(t, c.dir, "./keygen tv/keys; cat tv/keys/*"); after != before {
		t.Error("a second keygen changed the keys")
	}
	if open := shell(t, c.dir, "find tv/keys -perm /077; git init -q; git ls-files -o --exclude-standard tv/keys"); open != "" {
		t.Errorf("others may read, or git would add:\n%s", open)
	}
	if secrets := each[*core.Secret](c.render(t, "base")); len(secrets) > 0 {
		t.Errorf("the base has the Secret %s", secrets[0].Name)
	}
}
