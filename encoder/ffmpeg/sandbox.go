package ffmpeg

import (
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// A Sandbox confines processes to the system's libraries and to their [Access]. Its zero value does so too.
type Sandbox struct {
	Off bool // they can open all that weir can
	// Withheld are the files and directories with weir's keys and records. They stay closed wherever they lie, and
	// whatever an Access says.
	Withheld []string
	// Patience is how long FFmpeg may take to say what it can do. 0: 10 s.
	Patience time.Duration
}

// Access is what one process may open besides its program, its libraries and the graphics cards. It writes only to pipes.
type Access struct {
	// Files may be read. A directory among them is left out if it has anything that is withheld.
	Files   []string
	Devices bool // it captures video or audio
	AnyPort bool // it may use TCP as it likes; or else only connect to Port
	Port    uint16
}

// systemPaths have programs, libraries, fonts, certificates, and what the resolver and the drivers read. These are patterns.
var systemPaths = strings.Fields(`
	/bin /sbin /lib* /usr/bin /usr/sbin /usr/lib* /usr/share /usr/local/bin /usr/local/lib* /usr/local/share /usr/local/etc/fonts
	/opt/*/lib* /opt/*/share/fonts /nix/store /gnu/store /run/opengl-driver /var/cache/fontconfig
	/etc/ld.so.* /etc/ld-musl-* /etc/localtime /etc/fonts /etc/OpenCL /etc/vulkan /etc/libva.conf /etc/drirc /etc/igfx_user_feature*
	/etc/resolv.conf /etc/hosts /etc/host.conf /etc/nsswitch.conf /etc/gai.conf /etc/services /etc/protocols
	/etc/ssl/certs /etc/ssl/cert.pem /etc/ssl/openssl.cnf /etc/pki/tls/certs /etc/pki/tls/openssl.cnf /etc/pki/ca-trust
	/etc/ca-certificates /var/lib/ca-certificates /etc/crypto-policies /etc/gnutls /etc/asound.conf /etc/alsa /etc/pulse
	/sys /proc/cpuinfo /proc/meminfo /proc/stat /proc/asound /proc/sys/crypto`)

// prefixPaths are those of an FFmpeg that is installed with its own libraries, as by conda or Homebrew.
var prefixPaths = strings.Fields(`bin lib lib64 libexec Cellar fonts etc/fonts share/fonts share/fontconfig share/ffmpeg ssl/cacert.pem`)

// pathVariables of the environment name further libraries, fonts and certificates.
var pathVariables = strings.Fields(`LD_LIBRARY_PATH LD_PRELOAD LIBVA_DRIVERS_PATH FONTCONFIG_PATH FONTCONFIG_FILE SSL_CERT_FILE SSL_CERT_DIR`)

// readable returns the files and directories that a program may read and execute.
func (s Sandbox) readable(program string, a Access) (paths []string) {
	withheld := s.withheld()
	paths = []string{program}
	for _, path := range slices.Concat(glob(systemPaths...), libraryPaths(), programPaths(program, maxWrappers)) {
		paths = append(paths, carve(resolve(path), withheld)...)
	}
	for _, path := range a.Files {
		path = resolve(path)
		if !slices.ContainsFunc(withheld, func(w string) bool { return within(path, w) || within(w, path) }) {
			paths = append(paths, path)
		}
	}
	return paths
}

// Withholds reports whether a file is closed to all processes.
func (s Sandbox) Withholds(file string) bool {
	file = resolve(file)
	return !s.Off && slices.ContainsFunc(s.withheld(), func(w string) bool { return within(file, w) })
}

// advice returns what to add to an error that the sandbox may have caused, or "".
func (s Sandbox) advice(failure string) string {
	if s.Off || !strings.Contains(failure, "ermission denied") && !strings.Contains(failure, "shared libraries") {
		return ""
	}
	return " (FFmpeg can open only its own inputs and libraries, unless encoder.confine is false)"
}

func (s Sandbox) withheld() (paths []string) {
	for _, path := range s.Withheld {
		paths = append(paths, resolve(path))
	}
	return paths
}

// carve returns paths that cover all of one except what is withheld, since Landlock has no rule that denies.
func carve(path string, withheld []string) (parts []string) {
	switch {
	case slices.ContainsFunc(withheld, func(w string) bool { return within(path, w) }):
		return nil
	case !slices.ContainsFunc(withheld, func(w string) bool { return within(w, path) }):
		return []string{path}
	}
	entries, _ := os.ReadDir(path) // what cannot be listed stays closed
	for _, e := range entries {
		if e.Type()&os.ModeSymlink == 0 { // a link's target needs a rule of its own
			parts = append(parts, carve(filepath.Join(path, e.Name()), withheld)...)
		}
	}
	return parts
}

// within reports whether a path is a directory, or lies below it.
func within(path, dir string) bool {
	return path == dir || strings.HasPrefix(path, strings.TrimSuffix(dir, "/")+"/")
}

// resolve returns a path as the kernel sees it, as far as it exists.
func resolve(path string) string {
	if absolute, err := filepath.Abs(path); err == nil {
		path = absolute
	}
	if plain, err := filepath.EvalSymlinks(path); err == nil {
		return plain
	}
	if dir := filepath.Dir(path); dir != path {
		return filepath.Join(resolve(dir), filepath.Base(path))
	}
	return path
}

func glob(patterns ...string) (paths []string) {
	for _, pattern := range patterns {
		found, _ := filepath.Glob(pattern) // the patterns are valid
		paths = append(paths, found...)
	}
	return paths
}

// libraryPaths returns the places that the environment and the dynamic linker's config name, and the user's fonts.
func libraryPaths() (paths []string) {
	for _, name := range pathVariables {
		paths = append(paths, filepath.SplitList(os.Getenv(name))...)
	}
	for _, file := range glob("/etc/ld.so.conf", "/etc/ld.so.conf.d/*.conf") {
		paths = append(paths, strings.Split(head(file), "\n")...)
	}
	if home, err := os.UserHomeDir(); err == nil {
		paths = append(paths, home+"/.fonts", home+"/.local/share/fonts", home+"/.cache/fontconfig")
	}
	return slices.DeleteFunc(paths, func(path string) bool { return !filepath.IsAbs(path) })
}

// maxWrappers is how many scripts may stand between weir and FFmpeg.
const maxWrappers = 2

// programPaths returns a program and what is installed with it. For a script it adds the programs and libraries that
// the script names.
func programPaths(program string, wrappers int) []string {
	paths := slices.Concat([]string{program}, installedIn(filepath.Dir(program)))
	if target := resolve(program); filepath.Dir(target) != filepath.Dir(program) {
		paths = append(paths, installedIn(filepath.Dir(target))...)
	}
	script := head(program)
	if wrappers == 0 || !strings.HasPrefix(script, "#!") {
		return paths
	}
	isSeparator := func(r rune) bool { return strings.ContainsRune(" \t\r\n\"'`=:;!()|&<>", r) }
	for _, word := range strings.FieldsFunc(os.ExpandEnv(script), isSeparator) {
		if filepath.IsAbs(word) && strings.HasPrefix(filepath.Base(word), "lib") {
			paths = append(paths, word)
		} else if named, err := exec.LookPath(word); err == nil && named != program {
			paths = append(paths, programPaths(named, wrappers-1)...)
		}
	}
	return paths
}

// installedIn returns what belongs to the programs in a directory, which may be a home directory with much else.
func installedIn(dir string) (paths []string) {
	if filepath.Base(dir) == "bin" {
		for _, name := range prefixPaths {
			paths = append(paths, filepath.Join(filepath.Dir(dir), name))
		}
		return paths
	}
	entries, _ := os.ReadDir(dir) // what cannot be listed stays closed
	for _, e := range entries {
		name := e.Name()
		isProgram := !e.IsDir() && (strings.HasPrefix(name, "ffmpeg") || strings.HasPrefix(name, "ffprobe"))
		if isProgram || name == "lib" || strings.HasPrefix(name, "lib") && strings.Contains(name, ".so") {
			paths = append(paths, filepath.Join(dir, name))
		}
	}
	return paths
}

// head returns the start of a file; "": it cannot be read.
func head(file string) string {
	f, err := os.Open(file)
	if err != nil {
		return ""
	}
	defer f.Close()
	text, _ := io.ReadAll(io.LimitReader(f, 8<<10))
	return string(text)
}

// keptVariables are the starts of the names in weir's environment that FFmpeg and its drivers read. Others may be secrets.
var keptVariables = strings.Fields(`
	PATH= HOME= LANG= LC_ TZ= TMPDIR= LD_ MALLOC_ AV_LOG_ FONTCONFIG_ SSL_CERT_ OPENSSL_ GNUTLS_ XDG_ DISPLAY= XAUTHORITY= PULSE_ ALSA_
	LIBVA_ MFX_ ONEVPL_ INTEL_ CUDA_ NVIDIA_ MESA_ AMD_ DRI_ OCL_ VK_ SVT_`)

// environment returns that of a process.
func environment() []string {
	return slices.DeleteFunc(os.Environ(), func(v string) bool {
		return !slices.ContainsFunc(keptVariables, func(start string) bool { return strings.HasPrefix(v, start) })
	})
}
