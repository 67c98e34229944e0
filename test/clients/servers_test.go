package clients

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"lockd/test/real"
)

const (
	gunicorn = "gunicorn --preload --bind $ADDRESS application -k "
	uwsgi    = "uwsgi_python3 --master --http-socket $ADDRESS --module application "
)

func TestWorkersOfAServerUseTheClientOfTheirMaster(t *testing.T) {
	needDrivers(t)
	for name, s := range map[string]struct{ patch, keep, command string }{
		"gunicorn":                          {"", "yes", gunicorn + "sync"},
		"gunicorn with threads":             {"", "yes", gunicorn + "gthread"},
		"gunicorn with gevent":              {"gevent", "yes", gunicorn + "gevent"},
		"gunicorn that patches its workers": {"", "yes", gunicorn + "gevent"},
		"gunicorn with eventlet":            {"eventlet", "yes", gunicorn + "eventlet"},
		"uWSGI":                             {"", "", uwsgi},
		"uWSGI with threads":                {"", "yes", uwsgi + "--enable-threads"},
		"uWSGI with Python's hooks":         {"", "yes", uwsgi + "--enable-threads --py-call-osafterfork"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			x := newTrial(t, nil, false)
			address := fmt.Sprint("127.0.0.1:", real.Ports(t, 1))
			master, log := x.serve(s.command, "ADDRESS="+address, "PATCH="+s.patch, "KEEP="+s.keep)
			// Each time, the master forks again. With eventlet, gunicorn itself fails to.
			for i := 0; i < 3 && s.patch != "eventlet"; i++ {
				x.must(syscall.Kill(x.askWorker(address), syscall.SIGKILL))
			}
			x.askWorker(address)
			if s.keep != "" {
				x.idle(7 * time.Second)
				x.await(1, 0)
				x.must(master.Signal(syscall.SIGSTOP))
				x.await(0, 0)
				x.askWorker(address)
			}
			if text, _ := os.ReadFile(log); strings.Contains(string(text), "Traceback") {
				t.Fail()
			}
		})
	}
}

// serve starts a server for testdata/python/application.py.
func (x *trial) serve(command string, env ...string) (master *os.Process, log string) {
	out, err := os.Create(filepath.Join(x.TempDir(), "log"))
	x.must(err)
	cmd := exec.Command("sh", "-c", "exec "+command)
	cmd.Dir, cmd.Stdout, cmd.Stderr, cmd.SysProcAttr = "testdata/python", out, out, &syscall.SysProcAttr{Setpgid: true}
	cmd.Env = append(env, "PATH=/usr/bin", "PYTHONDONTWRITEBYTECODE=1", "LOCKD_ADDR="+x.URLs(),
		"PYTHONPATH="+filepath.Join(drivers, "site"))
	x.must(cmd.Start())
	x.Cleanup(func() {
		_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL)
		_, _ = cmd.Wait(), out.Close()
		if text, _ := os.ReadFile(out.Name()); x.Failed() {
			x.Logf("%s", text)
		}
	})
	return cmd.Process, out.Name()
}

// askWorker returns the process that has served a request.
func (x *trial) askWorker(address string) (pid int) {
	x.Helper()
	asker := http.Client{Timeout: patience, Transport: &http.Transport{DisableKeepAlives: true}}
	x.Await(patience, "a worker serves", func() bool {
		response, err := asker.Get("http://" + address)
		if err != nil {
			return false
		}
		defer response.Body.Close()
		text, _ := io.ReadAll(response.Body)
		pid, err = strconv.Atoi(string(text))
		x.must(err)
		return true
	})
	return pid
}
