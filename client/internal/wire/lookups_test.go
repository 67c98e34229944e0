package wire

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"lockd/internal/chans"
)

func TestLookupsAreSharedAndFallBackOnTheLastResult(t *testing.T) {
	// After idle, a dial needs addresses. If it starts a lookup, that finds ip after delay, or fails without an ip.
	type step struct {
		what        string
		idle, delay time.Duration
		ip, want    string
		wantWait    time.Duration
	}
	const s, ms = time.Second, time.Millisecond
	steps := []step{
		{"an unknown host fails", 0, ms, "", "[]", ms},
		{"a dial gives up", 0, dialTimeout + s, "10.0.0.1", "[]", dialTimeout},
		{"the next dial shares its lookup", 0, 0, "10.0.0.9", "[10.0.0.1]", s},
		{"a prompt result counts at once", 0, ms, "10.0.0.2", "[10.0.0.2]", ms},
		{"a failure changes nothing", 0, ms, "", "[10.0.0.2]", ms},
		{"a late lookup costs a moment", 0, s, "10.0.0.3", "[10.0.0.2]", lookupPatience},
		{"it does so only once", 0, 0, "10.0.0.9", "[10.0.0.2]", 0},
		{"its result serves a later dial", s, ms, "", "[10.0.0.3]", ms},
	}
	synctest.Test(t, func(t *testing.T) {
		var current step
		r := &resolver{ctx: t.Context(), latest: map[string]*lookup{}}
		r.lookUp = func(ctx context.Context, _, _ string) ([]netip.Addr, error) {
			own := current
			time.Sleep(own.delay)
			ip, err := netip.ParseAddr(own.ip)
			return []netip.Addr{ip}, errors.Join(err, ctx.Err())
		}
		for _, current = range steps {
			time.Sleep(current.idle)
			began := time.Now()
			ctx, cancel := context.WithTimeout(t.Context(), dialTimeout)
			found, err := r.addresses(ctx, "locks")
			cancel()
			if waited := time.Since(began); fmt.Sprint(found) != current.want || waited != current.wantWait {
				t.Errorf("%s: got %v, %v after %v", current.what, found, err, waited)
			}
			synctest.Wait()
		}
	})
}

func TestOnlyNewAddressesOfOneFamilyChangePlaces(t *testing.T) {
	parse := func(text string) (all []netip.Addr) {
		for ip := range strings.FieldsSeq(text) {
			all = append(all, netip.MustParseAddr(ip))
		}
		return all
	}
	orders := map[string]bool{}
	for range 100 {
		orders[fmt.Sprint(keepOrder(parse("::2 ::9 ::1"), parse("::3 10.0.0.1 ::1 ::2 ::4")))] = true
	}
	want := map[string]bool{"[::2 ::1 ::3 ::4 10.0.0.1]": true, "[::2 ::1 ::4 ::3 10.0.0.1]": true}
	if !maps.Equal(orders, want) {
		t.Errorf("got %v, want %v", orders, want)
	}
}

func TestAStalledLookupIsReportedAndContinues(t *testing.T) {
	const s = time.Second
	for name, x := range map[string]struct{ outage, delay, want time.Duration }{
		"the name server was away": {outage: 2 * s, want: 2*s + lookupPatience},
		"the name server is slow":  {delay: 2 * s, want: 3 * s},
	} {
		synctest.Test(t, func(t *testing.T) {
			began, silence := time.Now(), &net.DNSError{IsTimeout: true}
			within := func(timeout time.Duration) func(context.Context, string, string) ([]netip.Addr, error) {
				return func(ctx context.Context, _, _ string) ([]netip.Addr, error) {
					isServed := time.Since(began) >= x.outage && x.delay < timeout
					if isServed && chans.Sleep(ctx, x.delay) {
						return []netip.Addr{netip.IPv6Loopback()}, nil
					}
					chans.Sleep(ctx, timeout)
					return nil, silence
				}
			}
			r := &resolver{ctx: t.Context(), latest: map[string]*lookup{}}
			r.lookUp, r.lookUpPatiently = within(s), within(5*s)
			if _, err := r.addresses(t.Context(), "locks"); !errors.Is(err, silence) || time.Since(began) != s {
				t.Errorf("%s: the first dial got %v after %v", name, err, time.Since(began))
			}
			if _, err := r.addresses(t.Context(), "locks"); err != nil || time.Since(began) != x.want {
				t.Errorf("%s: the second dial got %v after %v", name, err, time.Since(began))
			}
		})
	}
}
