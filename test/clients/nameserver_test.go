package clients

import (
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// How a nameServer responds. All but dnsSilent are response codes (RFC 1035, section 4.1.1).
const (
	dnsOK       = 0
	dnsServFail = 2
	dnsNXDomain = 3
	dnsSilent   = -1
)

// A zone is what several name servers have in common.
type zone struct {
	// addresses maps each name to its IPv4 addresses, separated by spaces. Both are strings.
	addresses sync.Map
	// ignored contains the names that get no response.
	ignored  sync.Map
	response atomic.Int32
	// delay must be set before the first name server starts.
	delay time.Duration
}

// A nameServer serves a zone over UDP.
type nameServer struct {
	zone *zone
	// served contains the names whose address it has sent.
	served sync.Map
	// losesNext makes it ignore one query for an IPv4 address.
	losesNext atomic.Bool
}

// startNameServer serves port 53 of ip, so the test needs its own network.
func (x *trial) startNameServer(ip string, z *zone) *nameServer {
	conn, err := net.ListenPacket("udp", ip+":53")
	x.must(err)
	s := &nameServer{zone: z}
	var serving sync.WaitGroup
	x.Cleanup(func() {
		_ = conn.Close()
		serving.Wait()
	})
	serving.Go(func() {
		query := make([]byte, 1500)
		for n, from, err := conn.ReadFrom(query); err == nil; n, from, err = conn.ReadFrom(query) {
			if response := s.respond(query[:n]); response != nil {
				time.AfterFunc(z.delay, func() { _, _ = conn.WriteTo(response, from) }) // the resolver asks again
			}
		}
	})
	return s
}

// respond expects a well-formed query: a header, the labels of a name, a type and a class. It may return nil.
func (s *nameServer) respond(query []byte) []byte {
	const headerBytes, typeA, classIN = 12, 1, 1
	var labels []string
	at := headerBytes
	for ; query[at] != 0; at += 1 + int(query[at]) {
		labels = append(labels, string(query[at+1:][:query[at]]))
	}
	host := strings.ToLower(strings.Join(labels, "."))
	code := s.zone.response.Load()
	if _, isIgnored := s.zone.ignored.Load(host); isIgnored || code == dnsSilent {
		return nil
	}
	address, exists := s.zone.addresses.Load(host)
	if code == dnsOK && !exists {
		code = dnsNXDomain
	}
	header := []byte{query[0], query[1], 0x85, 0x80 | byte(code), 0, 1, 0, 0, 0, 0, 0, 0}
	response := slices.Concat(header, query[headerBytes:at+5])
	if code != dnsOK || query[at+2] != typeA {
		return response
	}
	if s.losesNext.Swap(false) {
		return nil
	}
	s.served.Store(host, true)
	record := []byte{0xc0, headerBytes, 0, typeA, 0, classIN, 0, 0, 0, 0, 0, net.IPv4len}
	for ip := range strings.FieldsSeq(address.(string)) {
		response[7]++ // the number of records
		response = slices.Concat(response, record, net.ParseIP(ip).To4())
	}
	return response
}

func (s *nameServer) hasServed(host string) bool {
	_, found := s.served.Load(host)
	return found
}
