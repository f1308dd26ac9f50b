package kubernetes

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	autoscaling "k8s.io/api/autoscaling/v2"
	core "k8s.io/api/core/v1"
)

// A cluster runs rendered objects. Only the test's own goroutine starts and removes pods.
type cluster struct {
	t       *testing.T
	objects objects
	dir     string // of logs and volumes
	pods    []*pod
	made    int // pods, also those that are gone

	mu      sync.Mutex          // guards records
	records map[string][]string // of DNS
}

func newCluster(t *testing.T, all objects) *cluster {
	c := &cluster{t: t, objects: all, dir: t.TempDir()}
	c.layNetwork()
	return c
}

// A pod is one container that runs weir or PostgreSQL.
type pod struct {
	workload
	host, addr string
	dir        string
	cmd        *exec.Cmd
	ended      chan struct{} // closed when err is set
	err        error
}

// replicas returns how many pods a workload begins with.
func (c *cluster) replicas(w workload) int {
	for _, a := range each[*autoscaling.HorizontalPodAutoscaler](c.objects) {
		if a.Spec.ScaleTargetRef.Name == w.name {
			return int(*a.Spec.MinReplicas)
		}
	}
	return int(*w.replicas)
}

// add makes pods and starts them. Those of a StatefulSet get the name and the volume of their ordinal; all
// get a new address.
func (c *cluster) add(w workload, ordinals ...int) (added []*pod) {
	for _, ordinal := range ordinals {
		c.made++
		p := &pod{workload: w, host: fmt.Sprintf("%s-6d4b7c9f8-%05d", w.name, c.made), addr: fmt.Sprintf("198.18.1.%d", c.made),
			dir: filepath.Join(c.dir, strconv.Itoa(c.made)), ended: make(chan struct{})}
		if w.set != nil {
			p.host = fmt.Sprintf("%s-%d", w.name, ordinal)
		}
		shell(c.t, "/", fmt.Sprintf(`n=%s; ip netns add $n; ip link add v$n type veth peer name eth0 netns $n; ip link set v$n master br0 group 1 up
			ip -n $n addr add %s/16 dev eth0; ip -n $n link set lo up; ip -n $n link set eth0 up; ip -n $n route add default via %s`,
			filepath.Base(p.netns()), p.addr, nodeAddr))
		c.pods, added = append(c.pods, p), append(added, p)
	}
	c.enforce()
	for _, p := range added {
		c.start(p)
	}
	return added
}

// start does what the kubelet and the container runtime do. The image is this machine's /usr, with FFmpeg
// and PostgreSQL, and the weir on trial; the memory limit is only written where weir reads it.
func (c *cluster) start(p *pod) {
	container, user := p.container(), p.Spec.SecurityContext
	if len(p.Spec.Containers) > 1 || len(p.Spec.InitContainers)+len(container.Command)+len(container.EnvFrom) > 0 {
		c.t.Fatalf("%s has more containers, a command or envFrom, which this test has to learn first", p.name)
	}
	program := "weir"
	if strings.Contains(container.Image, "/postgres:") {
		program = "postgres-entrypoint"
	}
	env := " WEIR_IGNORE_MACHINE=1" // the pods share a machine that may be busy
	for _, e := range container.Env {
		env += fmt.Sprintf(" %s=%q", e.Name, e.Value)
	}
	namespace := each[*core.Namespace](c.objects)[0].Name
	script := fmt.Sprintf(`mount -t tmpfs -o mode=755 none root; cd root
		mkdir -p etc dev/shm proc image sys/fs/cgroup/memory
		for d in /usr /bin /sbin /lib /lib64 /etc/alternatives /etc/fonts; do
			if [ -d $d ]; then mkdir -p .$d; mount --bind -o ro $d .$d; fi
		done
		for d in /dev/null /dev/urandom /etc/ld.so.cache; do touch .$d; mount --bind $d .$d; done
		mount -t tmpfs none dev/shm; echo postgres:x:999:999::/:/bin/sh >etc/passwd
		mount -t proc proc proc; mount --bind -o ro "$%s" image
		echo %s >proc/sys/kernel/hostname; printf '127.0.0.1 localhost\n%s %[2]s\n' >etc/hosts
		printf 'search %[4]s.svc.cluster.local svc.cluster.local cluster.local\nnameserver %s\noptions ndots:5\n' >etc/resolv.conf
		echo %d | tee sys/fs/cgroup/memory.max >sys/fs/cgroup/memory/memory.limit_in_bytes
		`, binKey, p.host, p.addr, namespace, nodeAddr, container.Resources.Limits.Memory().Value())
	for _, m := range container.VolumeMounts {
		script += fmt.Sprintf("mkdir -p .%s; mount --bind -o %s %q .%[1]s\n", m.MountPath, map[bool]string{true: "ro", false: "rw"}[m.ReadOnly], c.volume(p, m.Name))
	}
	script += fmt.Sprintf(`mount -o remount,ro,bind "$PWD"
		exec chroot . env -i PATH=/image:/usr/bin:/bin%s setpriv --reuid %d --regid %d --groups %d --no-new-privs --bounding-set -all %s "$@"`,
		env, *user.RunAsUser, *user.RunAsGroup, *user.FSGroup, program)

	check(c.t, os.MkdirAll(filepath.Join(p.dir, "root"), 0o755))
	log, err := os.Create(filepath.Join(p.dir, "log"))
	check(c.t, err)
	defer log.Close()
	p.cmd = exec.Command("nsenter", append([]string{"--net=" + p.netns(), "bash", "-euc", "umask 022; " + script, "bash"}, container.Args...)...)
	p.cmd.Dir, p.cmd.Stderr, p.cmd.SysProcAttr = p.dir, log, isolated()
	check(c.t, p.cmd.Start())
	go func() { p.err = p.cmd.Wait(); close(p.ended) }()
	c.t.Cleanup(func() {
		p.kill()
		if c.t.Failed() {
			c.t.Logf("%s at %s:\n%s", p.host, p.addr, read(c.t, p.dir, "log"))
		}
	})
}

// volume lays a volume out as the kubelet does, owned by root and the pod's fsGroup, and returns its directory.
func (c *cluster) volume(p *pod, name string) string {
	group := *p.Spec.SecurityContext.FSGroup
	i := slices.IndexFunc(p.Spec.Volumes, func(v core.Volume) bool { return v.Name == name })
	if i < 0 {
		dir := filepath.Join(c.dir, name+"-"+p.host)
		shell(c.t, "/", fmt.Sprintf("[ -d %[1]q ] || install -d -m 2770 -g %d %[1]q %[1]q/lost+found", dir, group))
		return dir
	}
	dir := filepath.Join(p.dir, name)
	if p.Spec.Volumes[i].EmptyDir != nil {
		shell(c.t, "/", fmt.Sprintf("install -d -m 2777 -g %d %q", group, dir))
		return dir
	}
	check(c.t, os.MkdirAll(filepath.Join(dir, "..data"), 0o755))
	files, mode := c.objects.files(c.t, p.Spec.Volumes[i])
	for _, file := range slices.Sorted(maps.Keys(files)) {
		at := filepath.Join(dir, "..data", file)
		check(c.t, os.WriteFile(at, files[file], mode))
		check(c.t, os.Chown(at, 0, int(group)))
		check(c.t, os.Symlink("..data/"+file, filepath.Join(dir, file)))
	}
	return dir
}

// remove forgets a pod that has ended. Its address answers no more.
func (c *cluster) remove(p *pod) {
	c.pods = slices.DeleteFunc(c.pods, func(q *pod) bool { return q == p })
	shell(c.t, "/", "ip netns del "+filepath.Base(p.netns()))
	c.publish()
}

// of returns the pods of a workload.
func (c *cluster) of(name string) []*pod {
	return slices.DeleteFunc(slices.Clone(c.pods), func(p *pod) bool { return p.name != name })
}

// behind returns the pods that a Service selects.
func (c *cluster) behind(s *core.Service) []*pod {
	return slices.DeleteFunc(slices.Clone(c.pods), func(p *pod) bool { return !matches(c.t, selectorOf(s), p.Labels) })
}

func (p *pod) netns() string { return "/run/netns/pod" + filepath.Base(p.dir) }

// at returns the address of a named port.
func (p *pod) at(port string) string {
	return fmt.Sprintf("%s:%d", p.addr, p.port(port, core.ProtocolTCP))
}

func portOf(p *core.Probe) string {
	if p.TCPSocket != nil {
		return p.TCPSocket.Port.StrVal
	}
	return p.HTTPGet.Port.StrVal
}

func (p *pod) probe(probe *core.Probe) (string, error) {
	if probe.TCPSocket != nil {
		conn, err := dial(context.Background(), nodeAddr, p.at(portOf(probe)))
		if err != nil {
			return "", err
		}
		return "", conn.Close()
	}
	return get(clientAt(nodeAddr), "http://"+p.at(probe.HTTPGet.Port.StrVal)+probe.HTTPGet.Path)
}

// admin asks the pod's admin listener with the token that the pod has.
func (p *pod) admin(t *testing.T, path string) (string, error) {
	return getWith(clientAt(nodeAddr), "http://"+p.at("admin")+path, http.Header{"Authorization": {"Bearer " + read(t, p.dir, "keys/admin.token")}})
}

// awaitReady waits until all probes of the pod pass.
func (p *pod) awaitReady(t *testing.T) {
	t.Helper()
	c := p.container()
	for _, probe := range []*core.Probe{c.StartupProbe, c.ReadinessProbe, c.LivenessProbe} {
		if probe == nil {
			continue
		}
		eventually(t, p.host+" passes its probe", func() error {
			select {
			case <-p.ended:
				t.Fatalf("%s has ended: %v", p.host, p.err)
			default:
			}
			_, err := p.probe(probe)
			return err
		})
	}
}

// exec does what kubectl exec does.
func (p *pod) exec(argv ...string) (string, error) {
	user := p.Spec.SecurityContext
	return output(exec.Command("nsenter", append([]string{"-t", strconv.Itoa(p.cmd.Process.Pid), "-m", "-n", "-u", "-p", "-r", "-w",
		"-S", fmt.Sprint(*user.RunAsUser), "-G", fmt.Sprint(*user.RunAsGroup), "/usr/bin/env", "-i", "PATH=/image"}, argv...)...))
}

// terminate sends SIGTERM, and returns a function that waits for the pod's end. The preStop sleep is taken
// off the grace period without being waited for: weir notices nothing of it.
func (p *pod) terminate(t *testing.T) (wait func()) {
	t.Helper()
	grace := time.After(p.afterSIGTERM())
	check(t, p.cmd.Process.Signal(syscall.SIGTERM))
	return func() {
		t.Helper()
		select {
		case <-p.ended:
			check(t, p.err)
		case <-grace:
			t.Fatalf("%s still runs at the end of its grace period", p.host)
		}
	}
}

// afterSIGTERM is what the preStop sleep leaves of the grace period.
func (p *pod) afterSIGTERM() time.Duration {
	return time.Duration(*p.Spec.TerminationGracePeriodSeconds-p.sleep()) * time.Second
}

// kill ends the pod as the loss of its node does.
func (p *pod) kill() {
	_ = p.cmd.Process.Kill() // it may have ended
	<-p.ended
}

// complaints returns the messages of the warnings and errors that the pod logged before it was ready.
func (p *pod) complaints(t *testing.T) (found []string) {
	for line := range strings.Lines(read(t, p.dir, "log")) {
		var l struct{ Level, Msg string }
		if err := json.Unmarshal([]byte(line), &l); err != nil {
			t.Fatalf("%s logs no JSON: %s", p.host, line)
		}
		if l.Msg == "ready" {
			break
		}
		if l.Level != "INFO" && !strings.HasPrefix(l.Msg, "no other cluster member reachable") { // no name resolves yet
			found = append(found, l.Msg)
		}
	}
	return found
}
