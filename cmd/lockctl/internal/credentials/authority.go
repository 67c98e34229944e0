package credentials

import (
	"bytes"
	"crypto/x509"
	"encoding/pem"
	"slices"
	"strings"
)

// OtherCAs returns the certificates in the PEM text that do not come from a cluster key.
func OtherCAs(text string) string {
	_, others := splitCAs(text)
	return strings.Join(others, "")
}

// HasConstrainedCA reports whether the PEM text contains a copy of a cluster's CA, as "lockctl ca" prints it.
func HasConstrainedCA(text string) bool {
	return slices.ContainsFunc(parseCertificates(text), isConstrainedCopy)
}

// WithOriginalCAs returns the certificates in the PEM text, with each constrained copy of a cluster's CA replaced by
// the certificate in originals that has the same subject and key. A copy without an original stays.
//
// Credentials need the original, because their clients must trust later members, whatever their names are.
func WithOriginalCAs(text, originals string) string {
	candidates := slices.DeleteFunc(parseCertificates(originals), isConstrainedCopy)
	var result []byte
	for block, rest := pem.Decode([]byte(text)); block != nil; block, rest = pem.Decode(rest) {
		if c, err := x509.ParseCertificate(block.Bytes); err == nil && isConstrainedCopy(c) {
			isOriginal := func(other *x509.Certificate) bool {
				return bytes.Equal(other.RawSubject, c.RawSubject) &&
					bytes.Equal(other.RawSubjectPublicKeyInfo, c.RawSubjectPublicKeyInfo)
			}
			if i := slices.IndexFunc(candidates, isOriginal); i >= 0 {
				block.Bytes = candidates[i].Raw
			}
		}
		result = append(result, pem.EncodeToMemory(block)...)
	}
	return string(result)
}

func isConstrainedCopy(c *x509.Certificate) bool {
	return strings.HasPrefix(c.Subject.CommonName, clusterCA) && len(c.PermittedDNSDomains) > 0
}

func parseCertificates(text string) (certificates []*x509.Certificate) {
	for block, rest := pem.Decode([]byte(text)); block != nil; block, rest = pem.Decode(rest) {
		if c, err := x509.ParseCertificate(block.Bytes); err == nil {
			certificates = append(certificates, c)
		}
	}
	return certificates
}
