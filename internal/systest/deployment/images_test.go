//go:build nightly

package deployment

import (
	"crypto/x509"
	"debug/elf"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/seambus/seambus/internal/testkit/doctest"
)

const (
	root    = "../../.."
	example = root + "/examples/service"
	page    = root + "/docs/guide/deployment.md"

	commandImage = "seambus:dev"
	shopImage    = "shop:dev"
)

// dockerfiles has the file of each image, from the root.
var dockerfiles = map[string]string{commandImage: "Dockerfile", shopImage: "examples/service/Dockerfile"}

func TestImagesRunAsTheFilesDeclare(t *testing.T) {
	b := buildah{program: os.Getenv("SEAMBUS_TEST_BUILDAH"), dir: t.TempDir()}
	if b.program == "" {
		const remedy = "SEAMBUS_TEST_BUILDAH is not set: install buildah, and run make deployment-check"
		if os.Getenv("CI") == "true" {
			t.Fatal(remedy)
		}
		t.Skip(remedy)
	}
	toolchain := b.hostToolchain(t)
	for image, file := range dockerfiles {
		args := []string{"build", "--pull-never", "--tag", image, "--file", filepath.Join(root, file)}
		if image == commandImage {
			args = append(args, "--build-arg", "VERSION=v9.8.7", "--build-arg", "COMMIT=0123abc")
		}
		b.do(t, append(append(args, toolchain...), root)...)
		t.Run("content of "+image, func(t *testing.T) { b.checkContent(t, image) })
	}
	t.Run("version", func(t *testing.T) {
		out := b.finish(t, container{name: "version", image: commandImage, args: []string{"version"}})
		if !strings.Contains(out, "seambus v9.8.7\ncommit  0123abc\n") {
			t.Errorf("the output lacks the arguments of the build:\n%s", out)
		}
	})
	t.Run("Compose", func(t *testing.T) {
		t.Parallel()
		runCompose(t, b)
	})
	t.Run("Kubernetes", func(t *testing.T) {
		t.Parallel()
		runManifests(t, b)
	})
}

// buildah needs no engine and no registry. It keeps images and containers in dir.
type buildah struct{ program, dir string }

func (b buildah) command(args ...string) *exec.Cmd {
	storage := []string{"--storage-driver", "vfs", "--root", b.dir + "/root", "--runroot", b.dir + "/run"}
	cmd := exec.Command(b.program, append(storage, args...)...)
	cmd.Env = append(os.Environ(), "BUILDAH_ISOLATION=chroot")
	return cmd
}

func (b buildah) do(t *testing.T, args ...string) string {
	t.Helper()
	return output(t, b.command(args...))
}

// hostToolchain makes an empty image in place of golang, and returns the flags of a build that mount
// this machine's Go and shell into it. The build thus shares modules and build cache with other tests.
func (b buildah) hostToolchain(t *testing.T) (flags []string) {
	t.Helper()
	output(t, exec.Command("go", "-C", root, "mod", "download"))
	var env map[string]string
	must(t, json.Unmarshal([]byte(output(t, exec.Command("go", "env", "-json", "GOROOT", "GOMODCACHE", "GOCACHE", "GOFLAGS"))), &env))
	settings := []string{"config", "--env", "GOPROXY=off", "--env", "GOTMPDIR=/", "--env", "PATH=" + env["GOROOT"] + "/bin:/usr/bin:/bin"}
	for name, value := range env {
		settings = append(settings, "--env", name+"="+value)
	}
	empty := b.do(t, "from", "scratch")
	b.do(t, append(settings, empty)...)
	b.do(t, "commit", empty, "toolchain")

	flags = []string{"--build-arg", "GO_IMAGE=toolchain", "--volume", env["GOCACHE"] + ":" + env["GOCACHE"]}
	for _, dir := range []string{"/usr", "/bin", "/lib", "/lib64", "/etc/ssl/certs", env["GOROOT"], env["GOMODCACHE"]} {
		if _, err := os.Stat(dir); err == nil { // only some processors have /lib64
			flags = append(flags, "--volume", dir+":"+dir+":ro")
		}
	}
	return flags
}

// imageConfig is what an image says about its process.
type imageConfig struct {
	User       string
	Env        []string
	Entrypoint []string
}

func (b buildah) config(t *testing.T, image string) imageConfig {
	t.Helper()
	var found struct{ OCIv1 struct{ Config imageConfig } }
	must(t, json.Unmarshal([]byte(b.do(t, "inspect", "--type", "image", image)), &found))
	return found.OCIv1.Config
}

func (b buildah) checkContent(t *testing.T, image string) {
	config := b.config(t, image)
	user, _, _ := strings.Cut(config.User, ":")
	if id, err := strconv.Atoi(user); err != nil || id == 0 {
		t.Errorf("the user is %q, want a number other than 0", config.User)
	}
	files := b.do(t, "mount", b.do(t, "from", "--pull-never", image))
	program, err := elf.Open(files + config.Entrypoint[0])
	must(t, err)
	defer program.Close()
	if program.Section(".interp") != nil {
		t.Errorf("%s is not static", config.Entrypoint[0])
	}
	if !x509.NewCertPool().AppendCertsFromPEM([]byte(doctest.Read(t, files+"/etc/ssl/certs/ca-certificates.crt"))) {
		t.Error("the image has no root certificates")
	}
	_, err = time.LoadLocationFromTZData("Asia/Tokyo", []byte(doctest.Read(t, files+"/usr/share/zoneinfo/Asia/Tokyo")))
	must(t, err)
	tmp, err := os.Stat(files + "/tmp")
	must(t, err)
	if tmp.Mode().Perm() != 0o777 {
		t.Errorf("/tmp has the mode %v, so the user cannot write there", tmp.Mode())
	}
}

func TestBuildStagesHaveTheModulesVersionOfGo(t *testing.T) {
	version := strings.TrimPrefix(doctest.Lines(doctest.Read(t, root+"/go.mod"), `^go `), "go ")
	want := "\nARG GO_IMAGE=golang:" + strings.Join(strings.Split(version, ".")[:2], ".") + "\n"
	for _, file := range dockerfiles {
		if !strings.Contains(doctest.Read(t, filepath.Join(root, file)), want) {
			t.Errorf("%s lacks %q", file, want)
		}
	}
}

func output(t *testing.T, cmd *exec.Cmd) string {
	t.Helper()
	var errOut strings.Builder
	cmd.Stderr = &errOut
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%v: %v\n%s%s", cmd, err, out, &errOut)
	}
	return strings.TrimSpace(string(out))
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
