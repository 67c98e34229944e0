package main

import (
	"cmp"
	"fmt"
	"maps"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/compose-spec/compose-go/v2/loader"
	"github.com/compose-spec/compose-go/v2/types"
	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/google/go-containerregistry/pkg/v1/validate"
	apps "k8s.io/api/apps/v1"
	core "k8s.io/api/core/v1"
	policy "k8s.io/api/policy/v1"
	"sigs.k8s.io/yaml"
)

// container is the image's files in a folder. It runs with chroot in a network namespace, because
// the tests cannot count on a container engine.
type container struct {
	root, host string
	config     v1.Config
	stop       func()
}

// newContainer unpacks the image. hostsFile stands in for the engine's DNS.
func newContainer(t *testing.T, reference, host, hostsFile string) *container {
	tag, err := name.NewTag(reference)
	must(t, err)
	image, err := tarball.ImageFromPath(filepath.Join(dist, stem+".image.tar"), &tag)
	must(t, err)
	must(t, validate.Image(image))
	config, err := image.ConfigFile()
	must(t, err)
	want(t, config.Config.User, `^[1-9]\d*:[1-9]\d*$`)
	c := &container{root: t.TempDir(), host: host, config: config.Config}
	unpack := exec.Command("tar", "-x", "-C", c.root)
	unpack.Stdin = mutate.Extract(image)
	must(t, unpack.Run())
	sh(t, `chmod 755 "$1"; echo "$2" | install -D -m 644 /dev/stdin "$1/etc/hosts"`, c.root, hostsFile)
	return c
}

func (c *container) command(args ...string) []string {
	return slices.Concat([]string{"ip", "netns", "exec", c.host, "env", "-i"}, c.config.Env, []string{"/usr/sbin/chroot", "--userspec=" + c.config.User, c.root}, args)
}

func (c *container) start(t *testing.T, args []string) {
	_, c.stop = start(t, c.command(slices.Concat(c.config.Entrypoint, args)...)...)
}

// checkContainers does what docs/CONTAINERS.md says, and then stops one container after the other.
func checkContainers(t *testing.T, all []*container) {
	first := all[0]
	sh(t, eventually(`"$@" 2>&1 | grep '3 of 3 voters'`), first.command("lockctl", "status")...)
	credentials := sh(t, `"$@" 2>/dev/null`, first.command("lockctl", "user", "add", "ci", "--allow", "lock prod", "--file", "-")...)
	sh(t, `"$@"`, all[1].command("lockctl", "--credentials", credentials, "list")...)
	sh(t, `"$@"`, all[1].command("lockctl", "--credentials", credentials, "--addr", "https://127.0.0.1:7410", "list")...)
	check := first.command(first.config.Healthcheck.Test[1:]...)
	all[2].stop()
	want(t, sh(t, eventually(`"$@"`), check...), "WARNING|CRITICAL")
	all[1].stop()
	sh(t, eventually(`"$@"; [ $? = 1 ]`), check...)
}

func TestTheComposeFileStartsACluster(t *testing.T) {
	t.Parallel()
	project, err := loader.LoadWithContext(t.Context(), types.ConfigDetails{
		ConfigFiles: types.ToConfigFiles([]string{"../deploy/compose.yaml"}), Environment: types.Mapping{},
	})
	must(t, err)
	var hostsFile, key string
	for i, service := range project.ServiceNames() {
		hostsFile += fmt.Sprintf("10.0.0.%d %s\n", i+1, service)
	}
	var all []*container
	for i, host := range hosts(t) {
		service := project.Services[project.ServiceNames()[i]]
		c, secret := newContainer(t, service.Image, host, hostsFile), service.Secrets[0]
		key = cmp.Or(key, sh(t, `"$@"`, c.command("lockd", "key")...))
		sh(t, `echo "$1" | install -D -o $2 -m $3 /dev/stdin "$4"`, key, secret.UID, fmt.Sprintf("%o", int(*secret.Mode)), c.root+secret.Target)
		c.config.Env = append(c.config.Env, service.Environment.ToMapping().Values()...)
		c.start(t, service.Command)
		all = append(all, c)
	}
	checkContainers(t, all)
	checkRecovery(t, all[0], project.Services[project.ServiceNames()[0]].Command)
}

// checkRecovery recovers the last container that runs, whose flags are args. The image has no /tmp.
func checkRecovery(t *testing.T, c *container, args []string) {
	c.stop()
	want(t, sh(t, `"$@"`, c.command(append([]string{"lockd", "recover"}, args...)...)...), "add --apply")
	c.start(t, append([]string{"recover", "--apply"}, args...))
	sh(t, eventually(`"$@"`), c.command("lockctl", "thaw", "--now")...)
	c.stop()
	c.start(t, args)
	sh(t, eventually(`"$@"`), c.command("lockctl", "user", "show", "ci")...)
}

// readStatefulSet decodes the manifests with the types of Kubernetes, which know every field.
func readStatefulSet(t *testing.T) (set apps.StatefulSet) {
	var service core.Service
	var budget policy.PodDisruptionBudget
	for i, manifest := range strings.Split(sh(t, "cat ../deploy/kubernetes.yaml"), "\n---\n") {
		must(t, yaml.UnmarshalStrict([]byte(manifest), []any{&service, &budget, &set}[i]))
	}
	for _, selector := range []map[string]string{service.Spec.Selector, budget.Spec.Selector.MatchLabels, set.Spec.Selector.MatchLabels} {
		if !maps.Equal(selector, set.Spec.Template.Labels) {
			t.Errorf("%v does not select the pods", selector)
		}
	}
	if set.Spec.ServiceName != service.Name || service.Spec.ClusterIP != core.ClusterIPNone ||
		!service.Spec.PublishNotReadyAddresses || set.Spec.PodManagementPolicy != apps.ParallelPodManagement {
		t.Error("the pods would not find each other before they are ready")
	}
	return set
}

func TestTheStatefulSetStartsACluster(t *testing.T) {
	t.Parallel()
	set := readStatefulSet(t)
	pod := set.Spec.Template.Spec
	spec := pod.Containers[0]
	var hostsFile, key string
	for i := range *set.Spec.Replicas {
		hostsFile += fmt.Sprintf("10.0.0.%d %s %[2]s.ops.svc lockd lockd.ops.svc\n", i+1, fmt.Sprintf("%s-%d.%s", set.Name, i, set.Spec.ServiceName))
	}
	var all []*container
	for i, host := range hosts(t) {
		c := newContainer(t, spec.Image, host, hostsFile)
		key = cmp.Or(key, sh(t, `"$@"`, c.command("lockd", "key")...))
		// The volumes have the owners, modes and links that the kubelet gives them.
		sh(t, `install -d -o 0 -g $1 -m 2775 "$2" "$2/lost+found"; install -d -o 0 -g $1 -m 3777 "$3" "$4"
			echo "$5" | install -D -g $1 -m $6 /dev/stdin "$4/..data/cluster.key"; ln -s ..data/cluster.key "$4"`,
			fmt.Sprint(*pod.SecurityContext.FSGroup), c.root+spec.VolumeMounts[0].MountPath, c.root+spec.VolumeMounts[1].MountPath,
			c.root+spec.VolumeMounts[2].MountPath, key, fmt.Sprintf("%o", *pod.Volumes[1].Secret.DefaultMode))
		args, fields := strings.Join(spec.Args, " "), map[string]string{"metadata.name": fmt.Sprint(set.Name, "-", i), "metadata.namespace": "ops"}
		for _, variable := range spec.Env {
			args = strings.ReplaceAll(args, "$("+variable.Name+")", fields[variable.ValueFrom.FieldRef.FieldPath])
		}
		c.start(t, strings.Fields(args))
		all = append(all, c)
		awaitProbe(t, all[0].host, spec.StartupProbe) // also while the first pod is alone
		awaitProbe(t, all[0].host, spec.LivenessProbe)
	}
	awaitProbe(t, all[0].host, spec.ReadinessProbe)
	credentials := sh(t, eventually(`"$@" 2>/dev/null`), all[0].command("lockctl", "user", "add", "app", "--allow", "lock app", "--file", "-")...)
	for _, service := range []string{"https://lockd:7410", "https://lockd.ops.svc:7410"} {
		sh(t, eventually(`"$@"`), all[1].command("lockctl", "--credentials", credentials, "--addr", service, "list")...)
	}
	checkContainers(t, all)
}

func awaitProbe(t *testing.T, host string, probe *core.Probe) {
	get := probe.HTTPGet
	sh(t, eventually(`ip netns exec $1 curl -fksS --noproxy '*' $2`), host, fmt.Sprintf("%s://10.0.0.1:%s%s", get.Scheme, &get.Port, get.Path))
}
