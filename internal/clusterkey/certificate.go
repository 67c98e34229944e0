package clusterkey

import (
	"crypto"
	"crypto/ed25519"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"math/big"
	"slices"
	"strings"
	"time"

	"lockd/internal/memberid"
)

var (
	// ErrNoMember refuses a certificate that has nothing to do with a cluster key.
	ErrNoMember = errors.New("not a member's certificate")
	// ErrUnknownKey refuses a certificate or a token that was made with another key.
	ErrUnknownKey = errors.New("unknown cluster key")
	// ErrExpired refuses a newcomer whose token has expired.
	ErrExpired = errors.New("the join token has expired")
	// ErrOtherMember refuses a connection that has reached another member.
	ErrOtherMember = errors.New("another member answers")
)

// The organization in the subject of a certificate says what it is for.
const (
	forMember   = "lockd member"
	forNewcomer = "lockd newcomer"
)

// always is the validity of certificates that do not expire (RFC 5280, section 4.1.2.5).
func always() (from, until time.Time) {
	return time.Unix(0, 0), time.Date(9999, 12, 31, 23, 59, 59, 0, time.UTC)
}

// Peer is the other side of a connection between nodes.
type Peer struct {
	// ID is the member's id.
	ID string
	// KeyID names the cluster key of the certificate or token. When Keys.IDs no longer
	// has it, the connection must be closed.
	KeyID string
	// Newcomer is true for a node that is not a member yet. It has shown a join token
	// and may only join, as ID.
	Newcomer bool
	// Until is when a newcomer's token expires. It is zero for members.
	Until time.Time
}

// Certificate returns the certificate of the member id, made with the first key. It
// never expires.
func (k *Keys) Certificate(id string) (tls.Certificate, error) {
	return k.all[0].certificate(id)
}

func (k *key) certificate(id string) (tls.Certificate, error) {
	_, until := always()
	return selfSigned(forMember, id, until, k.authority)
}

func selfSigned(purpose, id string, until time.Time, private ed25519.PrivateKey) (tls.Certificate, error) {
	if !memberid.Valid(id) {
		return tls.Certificate{}, fmt.Errorf("%q is not a member id", id)
	}
	from, _ := always()
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1),
		Subject:      pkix.Name{Organization: []string{purpose}, CommonName: id},
		NotBefore:    from,
		NotAfter:     until,
	}
	return sign(template, template, private, private)
}

// sign returns a certificate for private. It uses no randomness: the same arguments give
// the same certificate (RFC 6979 for ECDSA).
func sign(template, parent *x509.Certificate, private, authority crypto.Signer) (tls.Certificate, error) {
	der, err := x509.CreateCertificate(nil, template, parent, private.Public(), authority)
	if err != nil {
		return tls.Certificate{}, fmt.Errorf("make a certificate: %w", err)
	}
	leaf, err := x509.ParseCertificate(der)
	if err != nil {
		return tls.Certificate{}, fmt.Errorf("make a certificate: %w", err)
	}
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: private, Leaf: leaf}, nil
}

// Identify says who is on the other side of a connection with these PeerCertificates.
// now is this node's time: a newcomer is refused once its token has expired. It is also refused
// if its token was made by a clock that was ahead, because that token could work for years.
//
// The error wraps ErrNoMember, ErrUnknownKey or ErrExpired and says why.
func (k *Keys) Identify(chain []*x509.Certificate, now time.Time) (Peer, error) {
	peer, err := k.identify(chain)
	if err == nil && peer.Newcomer && now.After(peer.Until.Add(leeway)) {
		return Peer{}, fmt.Errorf("%w: the one for %s was good until %s, and this member's clock says %s",
			ErrExpired, peer.ID, peer.Until.UTC().Format(time.RFC3339), now.UTC().Format(time.RFC3339))
	}
	if made := peer.Until.Add(-TokenLifetime); err == nil && peer.Newcomer && now.Before(made.Add(-leeway)) {
		return Peer{}, fmt.Errorf("%w: the one for %s was made at %s, and this member's clock says %s, "+
			"so one of the two clocks was wrong",
			ErrExpired, peer.ID, made.UTC().Format(time.RFC3339), now.UTC().Format(time.RFC3339))
	}
	return peer, err
}

// identify does what Identify does, but accepts a token that has expired.
func (k *Keys) identify(chain []*x509.Certificate) (Peer, error) {
	leaf, public, err := checkForm(chain)
	if err != nil {
		return Peer{}, err
	}
	id := leaf.Subject.CommonName
	if isFor(leaf, forNewcomer) {
		for _, key := range k.all {
			if publicKey(newcomerKey(k.tokenSecret(key, id, leaf.NotAfter))).Equal(public) {
				return Peer{ID: id, KeyID: key.pin.keyID(), Newcomer: true, Until: leaf.NotAfter}, nil
			}
		}
		return Peer{}, fmt.Errorf("%w: the join token for %s is for another cluster or from before a restore, "+
			"or the key was dropped", ErrUnknownKey, id)
	}
	keyID := pinOf(public).keyID()
	for _, key := range k.all {
		if publicKey(key.authority).Equal(public) {
			return Peer{ID: id, KeyID: keyID}, nil
		}
	}
	return Peer{}, fmt.Errorf("%w: %s uses the key %s, and this node has %s: it is a member of another cluster, or one of the two nodes has an old key file",
		ErrUnknownKey, id, keyID, strings.Join(k.IDs(), ", "))
}

// checkForm refuses a certificate that was not made by this package for a node. It does
// not check with which key.
func checkForm(chain []*x509.Certificate) (*x509.Certificate, ed25519.PublicKey, error) {
	if len(chain) == 0 {
		return nil, nil, fmt.Errorf("%w: there is none", ErrNoMember)
	}
	leaf := chain[0]
	public, ok := leaf.PublicKey.(ed25519.PublicKey)
	if !ok || !isFor(leaf, forMember) && !isFor(leaf, forNewcomer) || !memberid.Valid(leaf.Subject.CommonName) {
		return nil, nil, fmt.Errorf("%w: it is for %.80q, perhaps a client or its port; nodes connect on port 7411",
			ErrNoMember, leaf.Subject)
	}
	// The certificate is signed with its own key. This binds the id to the key.
	if err := leaf.CheckSignature(leaf.SignatureAlgorithm, leaf.RawTBSCertificate, leaf.Signature); err != nil {
		return nil, nil, fmt.Errorf("%w: %w", ErrNoMember, err)
	}
	return leaf, public, nil
}

func isFor(leaf *x509.Certificate, purpose string) bool {
	return slices.Equal(leaf.Subject.Organization, []string{purpose})
}
