package main

import (
	"bytes"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
)

// imageUser is the id of "nonroot" in distroless images.
const imageUser = 65532

func (r *release) imageConfig() v1.Config {
	return v1.Config{
		User:       fmt.Sprintf("%d:%[1]d", imageUser),
		Entrypoint: []string{"/usr/bin/lockd"},
		// The top of a volume often belongs to root, and has lost+found.
		Env:          []string{"PATH=/usr/bin", "LOCKD_DATA_DIR=/var/lib/lockd/data"},
		Volumes:      map[string]struct{}{"/var/lib/lockd": {}},
		ExposedPorts: map[string]struct{}{"7410/tcp": {}, "7411/tcp": {}},
		Labels:       map[string]string{"org.opencontainers.image.version": r.version, "org.opencontainers.image.licenses": "MIT"},
		Healthcheck: &v1.HealthConfig{
			Test:     []string{"CMD", "/usr/bin/lockctl", "check", "--serving"},
			Interval: 10 * time.Second, Timeout: 8 * time.Second, StartPeriod: time.Minute, Retries: 3,
		},
	}
}

// writeImage writes a container image on an empty base, in the format of "docker load".
func (r *release) writeImage(w io.Writer, arch string, programs, texts []string) error {
	var list []entry
	for _, folder := range []string{"run/", "usr/", "usr/bin/", "usr/share/", "usr/share/lockd/", "var/", "var/lib/"} {
		list = append(list, entry{name: folder, mode: 0o755})
	}
	list = append(list, entry{name: "run/lockd/", mode: 0o700, owner: imageUser}, entry{name: "var/lib/lockd/", mode: 0o700, owner: imageUser})
	var files bytes.Buffer
	if err := r.writeArchive(&files, slices.Concat(list, entries("usr/bin", 0o755, programs), entries("usr/share/lockd", 0o644, texts))); err != nil {
		return err
	}
	layer, err := tarball.LayerFromOpener(func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(files.Bytes())), nil })
	if err != nil {
		return err
	}
	image, err := mutate.ConfigFile(empty.Image, &v1.ConfigFile{
		OS: "linux", Architecture: arch, Created: v1.Time{Time: r.date}, RootFS: v1.RootFS{Type: "layers"}, Config: r.imageConfig(),
	})
	if err != nil {
		return err
	}
	if image, err = mutate.AppendLayers(image, layer); err != nil {
		return err
	}
	tag, err := name.NewTag("lockd:" + r.version)
	if err != nil {
		return err
	}
	return tarball.Write(tag, image, w)
}
