// Package install tests weir's packages and make install on throw-away Debian machines, and lends
// such machines to other tests.
//
// A machine is a root file system that .ci/rootfs made by debootstrap, below an overlay in memory,
// run by systemd-nspawn or, without systemd, by chroot. It has its own processes, users and network
// (loopback only), and neither the checkout nor Go or Node. It can write to neither /sys nor
// /proc/sys, except for the settings of its own network, so no package can tune the kernel of the
// host. Only root can start one, and a test that does is long: it skips under -short.
//
//	m := install.Boot(t)
//	m.Copy(install.Deb(t), "/root/")
//	m.Run("apt install ./weir_*.deb && systemctl start weir-edge")
package install
