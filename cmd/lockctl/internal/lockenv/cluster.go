package lockenv

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"log/slog"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"syscall"

	"lockd/client"
	"lockd/cmd/lockctl/internal/exit"
)

// A Cluster says where a cluster is, and how lockctl authenticates there. The fields are those of client.Config.
type Cluster struct {
	Addrs       []string `json:"addrs,omitempty"`
	Credentials string   `json:"credentials,omitzero"`
	TokenFile   string   `json:"token_file,omitzero"`
	CACert      string   `json:"cacert,omitzero"`
	ClientCert  string   `json:"client_cert,omitzero"`
	ClientKey   string   `json:"client_key,omitzero"`
}

const addrVariable, credentialsVariable = "LOCKD_ADDR", "LOCKD_CREDENTIALS"

// Files returns the fields that name a file, by flag. Credentials may also contain the content of its file.
func (c *Cluster) Files() map[string]*string {
	return map[string]*string{
		"credentials": &c.Credentials, "token-file": &c.TokenFile, "cacert": &c.CACert,
		"client-cert": &c.ClientCert, "client-key": &c.ClientKey,
	}
}

// Config returns the configuration of a lockctl that sends a few requests to c.
func (c *Cluster) Config() client.Config {
	return client.Config{
		Addrs: c.Addrs, Credentials: c.Credentials, TokenFile: c.TokenFile,
		CACert: c.CACert, ClientCert: c.ClientCert, ClientKey: c.ClientKey,
		Logger:    slog.New(slog.DiscardHandler),
		Name:      "lockctl", // whatever the program's file is called
		PlainHTTP: true,      // a WebSocket does not pay for a few requests
	}
}

func variableOf(flag string) string {
	return "LOCKD_" + strings.ToUpper(strings.ReplaceAll(flag, "-", "_"))
}

// OwnCluster returns what LOCKD_ADDR, LOCKD_CREDENTIALS and the other variables of package client say.
func (env Env) OwnCluster() (c Cluster) {
	c.Addrs = client.SplitAddrs(env.Get(addrVariable))
	for flag, field := range c.Files() {
		*field = env.Get(variableOf(flag))
	}
	return c
}

// outerCluster is the value of LOCKD_OUTER_CLUSTER. It contains absolute paths, and no secret. The variables of package
// client cannot carry it: they would mix with the flags of a nested lockctl that names another cluster.
type outerCluster struct {
	Cluster
	// HasText says that the credentials were given as text. TextVariable names a variable with that text, if any.
	HasText      bool   `json:"has_text,omitzero"`
	TextVariable string `json:"text_variable,omitzero"`
	// Seen has a digest of each variable of package client that was set. A script that changes one overrides Cluster.
	Seen   map[string]string `json:"seen,omitempty"`
	Holder holder            `json:"holder,omitzero"`
}

func digest(value string) string {
	if value == "" {
		return ""
	}
	sum := sha256.Sum256([]byte(value))
	return hex.EncodeToString(sum[:8])
}

// Cluster returns the cluster of the "lockctl run" around this process. It returns OwnCluster if there is none, if that
// lockctl has exited, or if LOCKD_ADDR or LOCKD_CREDENTIALS has changed since. Another variable that has changed
// replaces only its own field.
func (env Env) Cluster() (Cluster, error) {
	if env.Get(OuterCluster) == "" {
		return env.OwnCluster(), nil
	}
	var outer outerCluster
	if err := json.Unmarshal([]byte(env.Get(OuterCluster)), &outer); err != nil {
		return Cluster{}, exit.Usagef("%s is damaged: %w", OuterCluster, err)
	}
	if outer.Holder.hasExited() {
		return env.OwnCluster(), nil
	}
	hasChanged := func(name string) bool { return digest(env.Get(name)) != outer.Seen[name] }
	if hasChanged(addrVariable) || hasChanged(credentialsVariable) {
		return env.OwnCluster(), nil
	}
	for flag, field := range outer.Files() {
		if hasChanged(variableOf(flag)) {
			*field = env.Get(variableOf(flag))
		}
	}
	if outer.HasText {
		outer.Credentials = env.Get(outer.TextVariable)
		if !isText(outer.Credentials) {
			return Cluster{}, exit.Usagef("the outer lockctl got its credentials as text, which it does not pass on. " +
				"Give it a file, or export LOCKD_CREDENTIALS")
		}
	}
	return outer.Cluster, nil
}

// ClusterVariables returns LOCKD_OUTER_CLUSTER as NAME=VALUE, for a job under a lock in c. It returns nothing if the
// job's environment leads there anyway.
func (env Env) ClusterVariables(c Cluster) ([]string, error) {
	outer, err := env.describe(c)
	if err != nil {
		return nil, err
	}
	own, described := env.OwnCluster(), outer.Cluster
	if outer.HasText {
		described.Credentials = c.Credentials
	}
	hasSameFiles := reflect.DeepEqual(own.Files(), described.Files())
	if hasSameFiles && slices.Equal(own.Addrs, described.Addrs) && env.Get(OuterCluster) == "" {
		return nil, nil
	}
	outer.Holder = thisProcess()
	text, _ := json.Marshal(outer) // it has only plain fields
	return []string{OuterCluster + "=" + string(text)}, nil
}

func (env Env) describe(c Cluster) (outer outerCluster, err error) {
	outer = outerCluster{Cluster: c, Seen: make(map[string]string)}
	if isText(c.Credentials) {
		outer.Credentials, outer.HasText, outer.TextVariable = "", true, env.nameOf(c.Credentials)
	}
	names := []string{addrVariable}
	for flag, field := range outer.Files() {
		names = append(names, variableOf(flag))
		if *field, err = absolute(*field); err != nil {
			return outer, err
		}
	}
	for _, name := range names {
		if value := env.Get(name); value != "" {
			outer.Seen[name] = digest(value)
		}
	}
	outer.Addrs = slices.Clone(c.Addrs)
	for i, addr := range outer.Addrs {
		if path, isSocket := strings.CutPrefix(addr, "unix:"); isSocket {
			if path, err = absolute(path); err != nil {
				return outer, err
			}
			outer.Addrs[i] = "unix:" + path
		}
	}
	return outer, nil
}

// nameOf returns the name of a variable with that value, or "".
func (env Env) nameOf(value string) string {
	for _, e := range slices.Concat([]string{credentialsVariable + "=" + env.Get(credentialsVariable)}, env) {
		if name, v, _ := strings.Cut(e, "="); v == value && name != "_" {
			return name
		}
	}
	return ""
}

func isText(credentials string) bool {
	return strings.HasPrefix(strings.TrimPrefix(strings.TrimSpace(credentials), "\ufeff"), "{")
}

// absolute returns a path by which another process finds the same file from any directory. Unlike filepath.Abs, it
// leaves ".." alone, which may follow a symbolic link.
func absolute(path string) (string, error) {
	if path == "/dev/stdin" || strings.HasPrefix(path, "/dev/fd/") || strings.HasPrefix(path, "/proc/self/") {
		if target, err := filepath.EvalSymlinks(path); err == nil {
			return target, nil
		}
	}
	if path == "" || filepath.IsAbs(path) {
		return path, nil
	}
	dir, err := syscall.Getwd()
	if err != nil {
		return "", fmt.Errorf("find the working directory: %w", err)
	}
	return dir + "/" + path, nil
}
