package clusterkey

import (
	"crypto/sha256"
	"crypto/x509"
	"fmt"
	"math/big"
	"net"
	"net/netip"
	"slices"
	"strings"

	"lockd/internal/hostname"
)

// noDomain is a domain that cannot exist (RFC 6761). A CA may sign any name of a type for which it lists no
// permitted name, so this stands for "none".
const noDomain = "invalid"

// privateNetworks contain no public site: loopback, RFC 1918, RFC 6598 and RFC 4193.
var privateNetworks = []netip.Prefix{
	netip.MustParsePrefix("127.0.0.0/8"),
	netip.MustParsePrefix("10.0.0.0/8"),
	netip.MustParsePrefix("172.16.0.0/12"),
	netip.MustParsePrefix("192.168.0.0/16"),
	netip.MustParsePrefix("100.64.0.0/10"),
	netip.MustParsePrefix("::1/128"),
	netip.MustParsePrefix("fc00::/7"),
}

// isPrivateIP reports whether each result of ConstrainedAuthority permits ip, whatever its hosts were.
func isPrivateIP(ip netip.Addr) bool {
	return slices.ContainsFunc(privateNetworks, func(network netip.Prefix) bool { return network.Contains(ip) })
}

// ConstrainedAuthority returns copies of the certificates of ClientAuthority, with the same keys and subjects, and
// with name constraints (RFC 5280, section 4.2.1.10). The copies vouch only for TLS servers, and only at:
//
//   - localhost, and the DNS names in hosts. A name may begin with "*.".
//   - private IP addresses, so that a saved copy also works for a later member.
//   - all IPv4 or all IPv6 addresses, if hosts contains a public address of that version. A later member of such
//     a cluster may have any address.
//
// A client refuses a certificate if even one of its names is not permitted. The order of hosts does not matter.
func (k *Keys) ConstrainedAuthority(hosts []string) ([]byte, error) {
	networks := permittedNetworks(hosts)
	permitted, excluded := domainConstraints(hosts)
	return k.encodeAuthorities(func(template *x509.Certificate) {
		// Browsers refuse two certificates of an authority with the same serial number.
		serial := sha256.Sum256(fmt.Appendf(nil, "%q %q", permitted, networks))
		template.SerialNumber = new(big.Int).SetBytes(serial[:16])
		template.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}
		template.PermittedDNSDomainsCritical = true
		template.PermittedDNSDomains, template.ExcludedDNSDomains = permitted, excluded
		template.PermittedIPRanges = networks
		template.PermittedEmailAddresses = []string{noDomain}
		template.PermittedURIDomains = []string{noDomain}
	})
}

func permittedNetworks(hosts []string) (networks []*net.IPNet) {
	prefixes := slices.Clone(privateNetworks)
	for _, host := range hosts {
		if ip, err := netip.ParseAddr(host); err == nil {
			if ip = ip.Unmap().WithZone(""); !isPrivateIP(ip) {
				prefixes = append(prefixes, hostNetwork(ip))
			}
		}
	}
	slices.SortFunc(prefixes, netip.Prefix.Compare)
	for _, p := range slices.Compact(prefixes) {
		networks = append(networks, &net.IPNet{IP: p.Addr().AsSlice(), Mask: net.CIDRMask(p.Bits(), p.Addr().BitLen())})
	}
	return networks
}

// hostNetwork returns the addresses to permit for a host whose ip is not private.
func hostNetwork(ip netip.Addr) netip.Prefix {
	if !ip.IsGlobalUnicast() { // such as a link-local address, which is no sign of public members
		return netip.PrefixFrom(ip, ip.BitLen())
	}
	return netip.PrefixFrom(ip, 0).Masked()
}

// domainConstraints returns the constraints for the DNS names in hosts. The constraint "a.test" matches that name
// and all below it, and ".a.test" only those below it.
func domainConstraints(hosts []string) (permitted, excluded []string) {
	permitted = []string{"localhost"}
	for _, host := range hosts {
		name := hostname.Canonical(host)
		if isDNSName(strings.TrimPrefix(name, "*.")) {
			permitted = append(permitted, strings.TrimPrefix(name, "*"))
		}
	}
	slices.Sort(permitted)
	permitted = slices.Compact(permitted)
	// Without an exclusion, a node named "dev" or "example.com" would permit that whole domain. But an exclusion
	// overrides each permission, so it must not overlap another name's.
	for _, name := range permitted {
		overlaps := func(other string) bool {
			return strings.HasSuffix(other, "."+name) || other[0] == '.' && strings.HasSuffix(name, other)
		}
		if name[0] != '.' && !slices.ContainsFunc(permitted, overlaps) {
			excluded = append(excluded, "."+name)
		}
	}
	return permitted, excluded
}

// isDNSName reports false for an IP address, and for a name that would make clients refuse the whole CA.
func isDNSName(name string) bool {
	const characters = "abcdefghijklmnopqrstuvwxyz0123456789-_"
	isBad := func(label string) bool { return label == "" || strings.Trim(label, characters) != "" }
	return net.ParseIP(name) == nil && !slices.ContainsFunc(strings.Split(name, "."), isBad)
}
