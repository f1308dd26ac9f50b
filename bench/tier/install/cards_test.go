package install

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// A node may not load NVIDIA's modules, so NVENC works after a boot only if the setup has. A driver that fails keeps no
// node from starting.
func TestTheSetupLoadsTheDriverOfNVIDIA(t *testing.T) {
	dir := t.TempDir()
	for program, then := range map[string]string{"nvidia-smi": "echo no card; exit 9", "modprobe": "", "nvidia-modprobe": ""} {
		if err := os.WriteFile(filepath.Join(dir, program), []byte("#!/bin/sh\necho "+program+` "$@" >>`+dir+"/calls\n"+then), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := os.Stat("/sys/module/nvidia_uvm"); err == nil {
		t.Skip("this kernel has loaded NVIDIA's driver already")
	}
	cmd := exec.Command("sh", "../../../deploy/package/service", "cards")
	cmd.Env = []string{"PATH=" + dir + ":/usr/bin:/bin"}
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatal(err, string(out))
	}
	says(t, string(out), "nvidia-smi -L failed: no card")
	calls, err := os.ReadFile(dir + "/calls")
	if want := "nvidia-smi -L\nmodprobe nvidia-uvm\nnvidia-modprobe -c 0\nnvidia-modprobe -u -c 0\n"; string(calls) != want {
		t.Errorf("%s%v, want\n%s", calls, err, want)
	}
}
