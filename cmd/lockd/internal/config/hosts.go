package config

import (
	"net/netip"
	"strconv"
	"strings"

	"lockd/internal/hostname"
)

// parseHosts parses --allow-host. The node serves every IP address anyway, but the certificate that it
// makes for clients is valid only for the hosts that it knows.
func (l *Loader) parseHosts() error {
	for _, text := range l.allowHosts.Value() {
		host, ok := parseHost(text)
		if !ok {
			return refuse("allow-host", "--allow-host %q: an IP address, or a name without scheme and port is needed%s",
				text, hostAdvice(text))
		}
		l.config.Client.Hosts = append(l.config.Client.Hosts, host)
	}
	return nil
}

// parseHost returns an IP address or a name in the form in which requests are compared with it.
func parseHost(text string) (host string, ok bool) {
	if ip, ok := parseIPHost(text); ok {
		return ip.String(), true
	}
	ok = text != "" && !strings.ContainsAny(text, ":/ ") && !strings.Contains(strings.TrimPrefix(text, "*."), "*")
	return hostname.Canonical(text), ok
}

// parseIPHost parses an IP address with or without brackets, port and zone. It drops the port and the
// zone, which a certificate cannot have.
func parseIPHost(text string) (ip netip.Addr, ok bool) {
	if withPort, err := netip.ParseAddrPort(text); err == nil {
		return withPort.Addr().WithZone(""), true
	}
	if strings.HasPrefix(text, "[") && strings.HasSuffix(text, "]") {
		text = text[1 : len(text)-1]
	}
	ip, err := netip.ParseAddr(text)
	return ip.WithZone(""), err == nil
}

// hostAdvice ends the message that refuses text as a host.
func hostAdvice(text string) string {
	var hosts []string
	for _, word := range strings.Fields(text) {
		if _, rest, isURL := strings.Cut(word, "://"); isURL {
			word, _, _ = strings.Cut(rest, "/")
		}
		word = strings.TrimSuffix(word, "/")
		if _, isIP := parseIPHost(word); !isIP && strings.Count(word, ":") == 1 {
			word, _, _ = strings.Cut(word, ":")
		}
		host, ok := parseHost(word)
		if !ok {
			hosts = nil
			break
		}
		hosts = append(hosts, host)
	}
	if len(hosts) == 0 {
		return ", such as locks.example.com, *.example.com or fd00::1"
	}
	list := strings.Join(hosts, ",")
	if strings.ContainsAny(list, "*:") { // these have a meaning in YAML
		list = strconv.Quote(list)
	}
	return ". Write: " + list
}
