//go:build nightly

package deployment

import (
	"bufio"
	"errors"
	"io"
	"maps"
	"net/http"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	apps "k8s.io/api/apps/v1"
	batch "k8s.io/api/batch/v1"
	core "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer/json"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/apimachinery/pkg/util/yaml"

	"github.com/seambus/seambus/internal/testkit/doctest"
)

func TestServicesAndDeploymentsSelectTheirPods(t *testing.T) {
	m := readManifests(t)
	if len(m.deployments) != 2 || len(m.services) != 2 {
		t.Fatalf("the files have %d Deployments and %d Services, but the tests know 2 of each", len(m.deployments), len(m.services))
	}
	for name, deployment := range m.deployments {
		pod, service := deployment.Spec.Template, m.services[name].Spec
		want := map[string]string{"app": name}
		if !maps.Equal(pod.Labels, want) || !maps.Equal(deployment.Spec.Selector.MatchLabels, want) || !maps.Equal(service.Selector, want) {
			t.Errorf("%s: want %v as labels and as both selectors", name, want)
		}
		program := pod.Spec.Containers[0]
		checkPort(t, program, service.Ports[0].TargetPort)
		if got := pod.Annotations["prometheus.io/port"]; got != strconv.Itoa(int(program.Ports[0].ContainerPort)) {
			t.Errorf("%s: Prometheus scrapes the port %q, but the pod has %v", name, got, program.Ports)
		}
	}
}

func TestPodsHaveTheExamplesConfiguration(t *testing.T) {
	if got := readManifests(t).config.Data["seambus.yaml"]; got != doctest.Read(t, example+"/seambus.yaml") {
		t.Errorf("the ConfigMap differs from seambus.yaml:\n%s", got)
	}
}

func TestMistakesInAManifestAreFound(t *testing.T) {
	for right, wrong := range map[string]string{
		"readinessProbe:": "readinessprobe:", "replicas: 2": "replicas: two", "periodSeconds: 2": "failureThreshold: 2", "apps/v1": "apps/v2",
	} {
		if _, err := decode(strings.Replace(doctest.Read(t, example+"/kubernetes/shop.yaml"), right, wrong, 1)); err == nil {
			t.Errorf("%q was accepted", wrong)
		}
	}
}

func runManifests(t *testing.T, b buildah) {
	m, db := readManifests(t), newDatabase(t)
	job := m.job.Spec.Template.Spec
	var out string
	for _, step := range slices.Concat(job.InitContainers, job.Containers) {
		out = b.finish(t, m.container(t, job, step, db))
	}
	last := m.container(t, job, job.Containers[0], db)
	if len(job.Containers) != 1 || last.env["DATABASE_URL"] != db.userURL || !strings.Contains(out, "no problems") {
		t.Errorf("the Job must end with a check as the service's user; it printed:\n%s", out)
	}

	shop, shopMetrics := m.start(t, b, "shop", db)
	_, metrics := m.start(t, b, "shop-metrics", db)
	placeOrder(t, shop, db)
	awaitAnswer(t, shopMetrics, http.StatusOK, "seambus_bus_events_total")
	awaitAnswer(t, metrics, http.StatusOK, "seambus_outbox_oldest_unpublished_seconds") // it is absent if the tables cannot be read
}

// manifests are the objects of all files.
type manifests struct {
	config      *core.ConfigMap
	job         *batch.Job
	deployments map[string]*apps.Deployment
	services    map[string]*core.Service
}

func readManifests(t *testing.T) manifests {
	t.Helper()
	m := manifests{deployments: make(map[string]*apps.Deployment), services: make(map[string]*core.Service)}
	files, err := filepath.Glob(example + "/kubernetes/*")
	must(t, err)
	for _, file := range files {
		if !strings.Contains(doctest.Lines(doctest.Read(t, page), `^kubectl apply`), "-f "+filepath.Base(file)) {
			t.Errorf("the page does not apply %s", file)
		}
		objects, err := decode(doctest.Read(t, file))
		if err != nil {
			t.Fatalf("%s: %v", file, err)
		}
		for _, object := range objects {
			switch o := object.(type) {
			case *core.ConfigMap:
				m.config = o
			case *batch.Job:
				m.job = o
			case *apps.Deployment:
				m.deployments[o.Name] = o
			case *core.Service:
				m.services[o.Name] = o
			default:
				t.Fatalf("%s: the tests do not know %T", file, o)
			}
		}
	}
	return m
}

// decode refuses unknown kinds, unknown and repeated fields, and values of a wrong type.
func decode(text string) (objects []runtime.Object, err error) {
	scheme := runtime.NewScheme()
	if err := errors.Join(core.AddToScheme(scheme), apps.AddToScheme(scheme), batch.AddToScheme(scheme)); err != nil {
		return nil, err
	}
	strict := json.NewSerializerWithOptions(json.DefaultMetaFactory, scheme, scheme, json.SerializerOptions{Yaml: true, Strict: true})
	documents := yaml.NewYAMLReader(bufio.NewReader(strings.NewReader(text)))
	for {
		document, err := documents.Read()
		if errors.Is(err, io.EOF) {
			return objects, nil
		} else if err != nil {
			return nil, err
		}
		object, _, err := strict.Decode(document, nil, nil)
		if err != nil {
			return nil, err
		}
		objects = append(objects, object)
	}
}

// container returns a container as its pod declares it. The Secret of the page has the URLs of db.
func (m manifests) container(t *testing.T, pod core.PodSpec, declared core.Container, db database) container {
	t.Helper()
	c := container{name: declared.Name, image: declared.Image, args: declared.Args, env: make(map[string]string), files: make(map[string]string)}
	if declared.Command != nil {
		t.Fatalf("%s replaces the image's program", c.name)
	}
	for _, variable := range declared.Env {
		c.env[variable.Name] = variable.Value
		if variable.ValueFrom != nil {
			secret := variable.ValueFrom.SecretKeyRef
			if doctest.Lines(doctest.Read(t, page), "create secret generic "+secret.Name+" .*--from-literal="+secret.Key+"=") == "" {
				t.Errorf("the page does not create %s in the Secret %s", secret.Key, secret.Name)
			}
			c.env[variable.Name] = map[string]string{"owner-url": db.ownerURL, "url": db.userURL}[secret.Key]
		}
	}
	for _, mount := range declared.VolumeMounts {
		at := slices.IndexFunc(pod.Volumes, func(v core.Volume) bool { return v.Name == mount.Name })
		if at < 0 {
			t.Fatalf("%s mounts %s, which its pod does not declare", c.name, mount.Name)
		}
		switch volume := pod.Volumes[at]; {
		case volume.EmptyDir != nil && mount.MountPath == "/tmp": // the image's own /tmp is empty, and writable here
		case volume.ConfigMap != nil && volume.ConfigMap.Name == m.config.Name:
			for name, content := range m.config.Data {
				c.files[path.Join(mount.MountPath, name)] = content
			}
		default:
			t.Fatalf("%s mounts %s, which is neither the ConfigMap %s nor an empty /tmp", c.name, mount.Name, m.config.Name)
		}
	}
	return c
}

// start runs a pod of a Deployment, and waits for its probes. It returns the URLs of the pod and of
// its metrics.
func (m manifests) start(t *testing.T, b buildah, name string, db database) (url, metrics string) {
	t.Helper()
	pod := m.deployments[name].Spec.Template
	program := pod.Spec.Containers[0]
	if program.LivenessProbe == nil || program.ReadinessProbe == nil || pod.Spec.TerminationGracePeriodSeconds == nil {
		t.Fatalf("%s lacks a probe or its grace period", name)
	}
	c := m.container(t, pod.Spec, program, db)
	c.port = int(program.Ports[0].ContainerPort)
	checkGrace(t, c, time.Duration(*pod.Spec.TerminationGracePeriodSeconds)*time.Second)
	url = b.serve(t, c)
	for _, probe := range []*core.Probe{program.StartupProbe, program.LivenessProbe, program.ReadinessProbe} {
		if probe != nil {
			checkPort(t, program, probe.HTTPGet.Port)
			awaitAnswer(t, url+probe.HTTPGet.Path, http.StatusOK, "")
		}
	}
	return url, url + pod.Annotations["prometheus.io/path"]
}

func checkPort(t *testing.T, program core.Container, port intstr.IntOrString) {
	t.Helper()
	if len(program.Ports) != 1 || port.StrVal != program.Ports[0].Name {
		t.Errorf("%s has the ports %v, want only %s", program.Name, program.Ports, port.String())
	}
}
