//go:build nightly

package deployment

import (
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/compose-spec/compose-go/v2/loader"
	"github.com/compose-spec/compose-go/v2/types"
	"golang.org/x/crypto/bcrypt"

	"github.com/seambus/seambus/internal/testkit/doctest"
)

func TestComposeStartsEachServiceAfterWhatItNeeds(t *testing.T) {
	services := composeProject(t).Services
	for _, want := range []struct{ service, after, condition string }{
		{"migrate", "postgres", types.ServiceConditionHealthy},
		{"check", "migrate", types.ServiceConditionCompletedSuccessfully},
		{"shop", "check", types.ServiceConditionCompletedSuccessfully},
		{"console", "check", types.ServiceConditionCompletedSuccessfully},
	} {
		if got := services[want.service].DependsOn[want.after].Condition; got != want.condition {
			t.Errorf("%s waits for %s with %q, want %s", want.service, want.after, got, want.condition)
		}
	}
	if len(services) != 5 {
		t.Errorf("the file has %d services, but the tests know 5", len(services))
	}
	if mountedFiles(t, services["postgres"])["/docker-entrypoint-initdb.d/schema.sql"] != doctest.Read(t, example+"/schema.sql") {
		t.Error("postgres does not create the shop's tables")
	}
}

func TestComposePublishesPortsOnlyOnLoopback(t *testing.T) {
	for name, service := range composeProject(t).Services {
		for _, port := range service.Ports {
			address := port.HostIP + ":" + port.Published
			if port.HostIP != "127.0.0.1" || !strings.Contains(doctest.Read(t, page), address) {
				t.Errorf("%s publishes %s, want a loopback address that the page names", name, address)
			}
		}
	}
}

func TestMistakesInTheComposeFileAreFound(t *testing.T) {
	for right, wrong := range map[string]string{"stop_grace_period:": "stop_grace:", "migrate: {condition": "migration: {condition"} {
		if _, err := loadCompose(t, strings.Replace(doctest.Read(t, example+"/compose.yaml"), right, wrong, 1)); err == nil {
			t.Errorf("%q was accepted", wrong)
		}
	}
}

func runCompose(t *testing.T, b buildah) {
	project, db := composeProject(t), newDatabase(t)
	b.finish(t, composeContainer(t, project, "migrate", db))
	if out := b.finish(t, composeContainer(t, project, "check", db)); !strings.Contains(out, "no problems") {
		t.Errorf("check printed:\n%s", out)
	}
	shop := b.serve(t, composeContainer(t, project, "shop", db))
	console := b.serve(t, composeContainer(t, project, "console", db))
	placeOrder(t, shop, db)
	awaitAnswer(t, console, http.StatusUnauthorized, "Log in")
	awaitAnswer(t, strings.Replace(console, "://", "://admin:secret@", 1), http.StatusOK, "billing")
}

func composeProject(t *testing.T) *types.Project {
	t.Helper()
	project, err := loadCompose(t, doctest.Read(t, example+"/compose.yaml"))
	must(t, err)
	return project
}

// loadCompose checks the text against the schema of Compose, and checks its references.
func loadCompose(t *testing.T, text string) (*types.Project, error) {
	t.Helper()
	dir, err := filepath.Abs(example)
	must(t, err)
	file := types.ConfigFile{Filename: filepath.Join(dir, "compose.yaml"), Content: []byte(text)}
	return loader.LoadWithContext(t.Context(), types.ConfigDetails{WorkingDir: dir, ConfigFiles: []types.ConfigFile{file}, Environment: types.Mapping{}})
}

// composeContainer returns a service as the file declares it, with db in place of the service postgres.
func composeContainer(t *testing.T, project *types.Project, name string, db database) container {
	t.Helper()
	service := project.Services[name]
	c := container{name: name, args: service.Command, env: service.Environment.ToMapping(), files: mountedFiles(t, service)}
	context, err := filepath.Abs(root)
	must(t, err)
	for image, file := range dockerfiles {
		if service.Build.Context == context && service.Build.Dockerfile == file {
			c.image = image
		}
	}
	if c.image == "" || service.Entrypoint != nil {
		t.Fatalf("%s does not run one of the programs: %+v", name, service.Build)
	}

	postgres := project.Services["postgres"].Environment.ToMapping()
	want := fmt.Sprintf("postgres://%s:%s@postgres:5432/%s?sslmode=disable", postgres["POSTGRES_USER"], postgres["POSTGRES_PASSWORD"], postgres["POSTGRES_DB"])
	if got := c.env["DATABASE_URL"]; got != want {
		t.Errorf("%s has the database %s, want %s", name, got, want)
	}
	c.env["DATABASE_URL"] = db.ownerURL

	for _, secret := range service.Secrets {
		command := "htpasswd -cB " + filepath.Base(project.Secrets[secret.Source].File) + " admin"
		if !strings.Contains(doctest.Read(t, page), command) {
			t.Errorf("the page lacks %q", command)
		}
		hash, err := bcrypt.GenerateFromPassword([]byte("secret"), bcrypt.MinCost)
		must(t, err)
		c.files[secret.Target] = "admin:" + string(hash)
	}
	for _, port := range service.Ports {
		c.port = int(port.Target)
		if service.StopGracePeriod == nil {
			t.Fatalf("%s has no stop_grace_period", name)
		}
		checkGrace(t, c, time.Duration(*service.StopGracePeriod))
	}
	return c
}

func mountedFiles(t *testing.T, service types.ServiceConfig) map[string]string {
	t.Helper()
	files := make(map[string]string)
	for _, volume := range service.Volumes {
		if volume.Type == types.VolumeTypeBind {
			files[volume.Target] = doctest.Read(t, volume.Source)
		}
	}
	return files
}
