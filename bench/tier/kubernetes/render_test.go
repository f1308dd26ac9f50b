package kubernetes

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	monitoring "github.com/prometheus-operator/prometheus-operator/pkg/apis/monitoring/v1"
	apps "k8s.io/api/apps/v1"
	autoscaling "k8s.io/api/autoscaling/v2"
	core "k8s.io/api/core/v1"
	networking "k8s.io/api/networking/v1"
	policy "k8s.io/api/policy/v1"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer/json"
	"sigs.k8s.io/kustomize/api/krusty"
	"sigs.k8s.io/kustomize/kyaml/filesys"
)

// A checkout is a copy of deploy/kubernetes in which docs/kubernetes.md was followed.
type checkout struct {
	dir    string   // of the manifests
	notRun []string // the lines of the blocks that need a registry or a cluster
}

var fenced = regexp.MustCompile("(?ms)^(<!-- not run: [^\n]+ -->\n)?```(\\w*)\n(.*?)^```$")

// followPage runs the blocks of the page as they stand, and checks the syntax of those that are marked.
func followPage(t *testing.T) *checkout {
	t.Helper()
	need(t, "openssl", "git")
	root := t.TempDir()
	c := &checkout{dir: filepath.Join(root, "deploy/kubernetes")}
	shell(t, repository, fmt.Sprintf("mkdir -p %[1]q; cp -r deploy/kubernetes/{base,components,example,example-fleet,keygen} %[1]q", c.dir))
	for _, block := range fenced.FindAllStringSubmatch(read(t, repository, "docs/kubernetes.md"), -1) {
		switch mark, language, text := block[1], block[2], block[3]; {
		case language != "sh":
			t.Fatalf("no test runs this block of the page:\n%s", block[0])
		case mark != "":
			_, err := output(exec.Command("bash", "-n", "-c", text))
			check(t, err)
			c.notRun = append(c.notRun, strings.Split(strings.TrimSpace(text), "\n")...)
		default:
			shell(t, root, text)
		}
	}
	return c
}

// everything renders an overlay of the page with all the components that it offers, and the Secrets that those need.
func (c *checkout) everything(t *testing.T, overlay string) objects {
	t.Helper()
	shell(t, filepath.Join(c.dir, overlay), `sed -i 's/#-/-/' kustomization.yaml
		openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 90 -keyout tls.key -out tls.crt \
			-subj /CN=`+publicName+` -addext subjectAltName=DNS:`+publicName+`
		echo '  - {name: weir-tls, type: kubernetes.io/tls, files: [tls.crt, tls.key]}' >>kustomization.yaml
		echo '  - {name: weir-s3, literals: ["credentials=[default]"]}' >>kustomization.yaml`)
	return c.render(t, overlay)
}

// with renders the base with some components, and the configs and keys of an overlay of the page.
func (c *checkout) with(t *testing.T, overlay string, components ...string) objects {
	t.Helper()
	dir, err := os.MkdirTemp(c.dir, "with-")
	check(t, err)
	_, generators, _ := strings.Cut(read(t, c.dir, overlay, "kustomization.yaml"), "images:")
	text := "resources: [../base]\nimages:" + generators + "components:\n"
	for _, name := range components {
		text += "  - ../components/" + name + "\n"
	}
	shell(t, dir, "cp -r ../"+overlay+"/* .")
	check(t, os.WriteFile(filepath.Join(dir, "kustomization.yaml"), []byte(text), 0o600))
	return c.render(t, filepath.Base(dir))
}

// render does what kubectl kustomize does, and fails for any field that Kubernetes does not know.
func (c *checkout) render(t *testing.T, dir string) (all objects) {
	t.Helper()
	scheme := runtime.NewScheme()
	known := runtime.NewSchemeBuilder(core.AddToScheme, apps.AddToScheme, autoscaling.AddToScheme, networking.AddToScheme,
		policy.AddToScheme, monitoring.AddToScheme)
	check(t, known.AddToScheme(scheme))
	decoder := json.NewSerializerWithOptions(json.DefaultMetaFactory, scheme, scheme, json.SerializerOptions{Yaml: true, Strict: true})
	rendered, err := krusty.MakeKustomizer(krusty.MakeDefaultOptions()).Run(filesys.MakeFsOnDisk(), filepath.Join(c.dir, dir))
	check(t, err)
	for _, r := range rendered.Resources() {
		text, err := r.AsYAML()
		check(t, err)
		o, _, err := decoder.Decode(text, nil, nil)
		if err != nil {
			t.Fatalf("%s: %v", r.CurId(), err)
		}
		all = append(all, o.(meta.Object))
	}
	return all
}

func read(t *testing.T, path ...string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(path...))
	check(t, err)
	return string(text)
}

// objects are what an overlay renders.
type objects []meta.Object

func each[T meta.Object](all objects) (found []T) {
	for _, o := range all {
		if o, ok := o.(T); ok {
			found = append(found, o)
		}
	}
	return found
}

func named[T meta.Object](t *testing.T, all objects, name string) (none T) {
	t.Helper()
	for _, o := range each[T](all) {
		if o.GetName() == name {
			return o
		}
	}
	t.Fatalf("there is no %T called %s", none, name)
	return none
}

// A workload is a Deployment or a StatefulSet.
type workload struct {
	core.PodTemplateSpec
	name     string
	replicas *int32
	selector *meta.LabelSelector
	set      *apps.StatefulSetSpec // nil: a Deployment
}

func (all objects) workloads() (found []workload) {
	for _, d := range each[*apps.Deployment](all) {
		found = append(found, workload{d.Spec.Template, d.Name, d.Spec.Replicas, d.Spec.Selector, nil})
	}
	for _, s := range each[*apps.StatefulSet](all) {
		found = append(found, workload{s.Spec.Template, s.Name, s.Spec.Replicas, s.Spec.Selector, &s.Spec})
	}
	return found
}

// selected returns the workloads whose pods a selector matches.
func (all objects) selected(t *testing.T, s *meta.LabelSelector) (found []workload) {
	t.Helper()
	for _, w := range all.workloads() {
		if matches(t, s, w.Labels) {
			found = append(found, w)
		}
	}
	return found
}

func matches(t *testing.T, s *meta.LabelSelector, have map[string]string) bool {
	t.Helper()
	selector, err := meta.LabelSelectorAsSelector(s)
	check(t, err)
	return selector.Matches(labels.Set(have))
}

func selectorOf(s *core.Service) *meta.LabelSelector {
	return &meta.LabelSelector{MatchLabels: s.Spec.Selector}
}

func (w workload) container() *core.Container { return &w.Spec.Containers[0] }

// port returns the number of a named port; 0: there is none of that protocol.
func (w workload) port(name string, protocol core.Protocol) int32 {
	for _, p := range w.container().Ports {
		if p.Name == name && (p.Protocol == core.ProtocolUDP) == (protocol == core.ProtocolUDP) {
			return p.ContainerPort
		}
	}
	return 0
}

// sleep is how long the kubelet waits before SIGTERM, in seconds.
func (w workload) sleep() int64 {
	if l := w.container().Lifecycle; l != nil {
		return l.PreStop.Sleep.Seconds
	}
	return 0
}

// files returns what a volume of a ConfigMap or a Secret holds, and with which mode.
func (all objects) files(t *testing.T, v core.Volume) (files map[string][]byte, mode os.FileMode) {
	t.Helper()
	files, mode = map[string][]byte{}, 0o644
	if v.EmptyDir != nil {
		return files, mode
	}
	if v.ConfigMap != nil {
		for name, text := range named[*core.ConfigMap](t, all, v.ConfigMap.Name).Data {
			files[name] = []byte(text)
		}
		return files, mode
	}
	if v.Secret.DefaultMode != nil {
		mode = os.FileMode(*v.Secret.DefaultMode)
	}
	data := named[*core.Secret](t, all, v.Secret.SecretName).Data
	if len(v.Secret.Items) == 0 {
		return data, mode
	}
	for _, item := range v.Secret.Items {
		files[item.Path] = data[item.Key]
		if len(data[item.Key]) == 0 {
			t.Fatalf("the Secret %s has no %s", v.Secret.SecretName, item.Key)
		}
	}
	return files, mode
}
