package host

import (
	"context"
	"encoding/hex"
	"errors"
	"net"
	"net/netip"
	"os"
	"strconv"
	"strings"
	"syscall"
	"time"
)

const (
	// reachTimeout allows for a slow name server, and connectTimeout for one lost packet.
	reachTimeout, connectTimeout = 30 * time.Second, 1500 * time.Millisecond
	// temporaryFlag is IFA_F_TEMPORARY of Linux.
	temporaryFlag = 0x01
)

// Reach opens a TCP connection to a HOST:PORT and closes it. It returns this machine's address on it.
func Reach(ctx context.Context, address string) (netip.Addr, error) {
	ctx, cancel := context.WithTimeout(ctx, reachTimeout)
	defer cancel()
	name, port, _ := net.SplitHostPort(address)
	ips, err := net.DefaultResolver.LookupHost(ctx, name)
	for _, ip := range ips {
		var conn net.Conn
		dialer := net.Dialer{Timeout: connectTimeout}
		if conn, err = dialer.DialContext(ctx, "tcp", net.JoinHostPort(ip, port)); err == nil {
			return conn.LocalAddr().(*net.TCPAddr).AddrPort().Addr().Unmap(), conn.Close()
		}
	}
	return netip.Addr{}, err
}

// IsGone reports whether the host of a HOST:PORT is an IP address that this machine does not have. It needs no
// list of the interfaces, which the installed service may not read.
func IsGone(address string) bool {
	parsed, err := netip.ParseAddrPort(address)
	if err != nil || !parsed.Addr().IsGlobalUnicast() {
		return false
	}
	conn, err := net.ListenPacket("udp", netip.AddrPortFrom(parsed.Addr(), 0).String())
	if err == nil {
		_ = conn.Close() // it has sent nothing
	}
	return errors.Is(err, syscall.EADDRNOTAVAIL)
}

// Lasting returns ip, unless that is a temporary IPv6 address, which the system replaces daily. It then returns
// a lasting address of the same network, or the zero address. Only Linux tells which are temporary.
func Lasting(ip netip.Addr) netip.Addr {
	table, _ := os.ReadFile("/proc/net/if_inet6")
	return lasting(ip, string(table))
}

func lasting(ip netip.Addr, table string) (other netip.Addr) {
	network, isTemporary := netip.PrefixFrom(ip, 64), false
	for line := range strings.Lines(table) {
		fields := strings.Fields(line) // the address, the interface's number, the prefix, the scope, the flags
		if len(fields) < 5 {
			continue
		}
		bytes, _ := hex.DecodeString(fields[0])
		listed, _ := netip.AddrFromSlice(bytes)
		if flags, _ := strconv.ParseUint(fields[4], 16, 32); flags&temporaryFlag != 0 {
			isTemporary = isTemporary || listed == ip
		} else if network.Contains(listed) {
			other = listed
		}
	}
	if !isTemporary {
		return ip
	}
	return other
}
