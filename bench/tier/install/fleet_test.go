package install

import (
	"io"
	"net"
	"net/url"
	"os"
	"runtime"
	"testing"

	"weir/bench/fixture/pgserver"
)

// The sandbox lets an origin and an encoder reach PostgreSQL by TCP and by its Unix socket, and each other. The machine has
// no PostgreSQL, so both lead to one of the host.
func TestTheUnitsJoinAFleet(t *testing.T) {
	t.Parallel()
	m := withDeb(t)
	runtime.LockOSThread() // the server dies with the thread that starts it, and Listen and Dial end threads
	pg := pgserver.Start(t)
	m.Run(`mkdir -m 755 /run/postgresql; cd /etc/weir
		sed -i 's/^#database_file/database_file/; /^encoder:/,/^$/d' origin.yaml encoder.yaml
		echo 'fleet: {listen: ":8084"}' >>encoder.yaml
		echo 'channels: {test: {input: ["test:160x90"], ladder: [90p]}}' >>encoder.yaml`)
	path := m.Path("/run/postgresql/.s.PGSQL.5432")
	socket, err := net.Listen("unix", path)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = socket.Close() })
	address, err := url.Parse(pg.URL)
	if err != nil || os.Chmod(path, 0o777) != nil {
		t.Fatal("the socket or the URL cannot be used: ", err)
	}
	for host, ln := range map[string]net.Listener{"127.0.0.1": m.Listen("127.0.0.1:5432"), "/run/postgresql": socket} {
		go relay(ln, func() (net.Conn, error) { return net.Dial("tcp", pg.Addr) })
		address.Host, address.RawQuery = "", "host="+host
		m.Run("umask 027; echo '" + address.String() + "' >/etc/weir/database.url; systemctl restart weir-origin weir-encoder")
		for _, admin := range []string{"9180", "9181"} {
			m.Await("curl -fsS localhost:" + admin + `/metrics | grep -cxE 'weir_database_up 1|weir_fleet_nodes.state="alive". 2' | grep -x 2`)
		}
		plays(m, "http://127.0.0.1:8080/live/test/index.m3u8")
	}
}

// relay passes the connections of a listener on until that is closed.
func relay(ln net.Listener, dial func() (net.Conn, error)) {
	for from, err := ln.Accept(); err == nil; from, err = ln.Accept() {
		go func() {
			defer from.Close()
			if to, err := dial(); err == nil {
				go func() { _, _ = io.Copy(to, from); _ = to.Close() }()
				_, _ = io.Copy(from, to)
			}
		}()
	}
}
