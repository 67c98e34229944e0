package real

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"syscall"
	"testing"
)

// volumeBytes has room for the preallocated files of etcd. The image is sparse.
const volumeBytes = 512 << 20

// volumeScript mounts the image $1 at $2, and runs fsfreeze with each option that it reads. At the
// end of its input it thaws and unmounts the file system. So a test that is killed leaves nothing
// frozen. The script stays in the mounted directory, so that it cannot freeze another file system.
const volumeScript = `
trap '' PIPE
mount -o loop "$1" "$2" && cd "$2" || exit
echo ok
while read -r option; do fsfreeze "$option" . && echo ok; done
fsfreeze --unfreeze . 2>/dev/null
cd / && umount -l "$2"
`

// A Volume is a file system of one node, which a test can freeze: every write then waits.
type Volume struct {
	tb        testing.TB
	options   io.Writer
	responses *bufio.Reader
}

// AddVolume moves the data directory of n, which must not have run yet, to an ext4 file system in a
// file. It skips the test if that is not possible. target is as for NeedRoot.
func (n *Node) AddVolume(target string) *Volume {
	n.tb.Helper()
	NeedRoot(n.tb, target, "mkfs.ext4", "mount", "fsfreeze")
	image, point := n.Dir+".ext4", n.Dir
	if err := os.Mkdir(point, 0o700); err != nil {
		n.tb.Fatal(err)
	}
	mkfs := exec.Command("mkfs.ext4", "-q", "-F", image, fmt.Sprint(volumeBytes>>10, "k"))
	if out, err := mkfs.CombinedOutput(); err != nil {
		n.tb.Fatalf("mkfs.ext4: %v: %s", err, out)
	}
	script := exec.Command("sh", "-c", volumeScript, "sh", image, point)
	script.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // Ctrl-C must not reach it
	options, output := must(script.StdinPipe()), must(script.StdoutPipe())
	script.Stderr = script.Stdout
	if err := script.Start(); err != nil {
		n.tb.Fatal(err)
	}
	v := &Volume{tb: n.tb, options: options, responses: bufio.NewReader(output)}
	if line, _ := v.responses.ReadString('\n'); line != "ok\n" {
		_ = options.Close()
		n.tb.Skipf("this machine does not mount (a container needs CAP_SYS_ADMIN and loop devices): %v: %s",
			script.Wait(), line)
	}
	n.tb.Cleanup(func() {
		if n.Running() {
			_ = n.cmd.Process.Kill() // the cluster waits for it, after the thaw
		}
		_ = options.Close()
		rest, _ := io.ReadAll(v.responses)
		if err := script.Wait(); err != nil {
			n.tb.Errorf("umount %s: %v: %s", point, err, rest)
		}
	})
	n.Dir = filepath.Join(point, "data")
	return v
}

// Freeze freezes the volumes at the same time. The returned function thaws them. A process that
// waits for a frozen volume cannot be killed until then.
func Freeze(volumes ...*Volume) (thaw func()) {
	set := func(option string) {
		var all sync.WaitGroup
		for _, v := range volumes {
			all.Go(func() { v.fsfreeze(option) })
		}
		all.Wait()
	}
	set("--freeze")
	return sync.OnceFunc(func() { set("--unfreeze") })
}

func (v *Volume) fsfreeze(option string) {
	fmt.Fprintln(v.options, option)
	if line, err := v.responses.ReadString('\n'); line != "ok\n" {
		v.tb.Errorf("fsfreeze %s: %s %v", option, line, err)
	}
}
