package clients

import (
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/encoding/unicode/utf32"

	"lockd/api"
	"lockd/test/real"
)

// otherEncodings are refused by all clients, except that Go reads some of them.
var otherEncodings = []struct {
	name       string
	encoding   encoding.Encoding
	isReadByGo bool
}{
	{name: "UTF-16LE BOM", encoding: unicode.UTF16(unicode.LittleEndian, unicode.UseBOM), isReadByGo: true},
	{name: "UTF-16BE BOM", encoding: unicode.UTF16(unicode.BigEndian, unicode.UseBOM), isReadByGo: true},
	{name: "UTF-16LE", encoding: unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM)},
	{name: "UTF-16BE", encoding: unicode.UTF16(unicode.BigEndian, unicode.IgnoreBOM)},
	{name: "UTF-32LE BOM", encoding: utf32.UTF32(utf32.LittleEndian, utf32.UseBOM)},
	{name: "UTF-32BE", encoding: utf32.UTF32(utf32.BigEndian, utf32.IgnoreBOM)},
	{name: "Latin-1", encoding: charmap.ISO8859_1},
}

// textFiles are the credentials and the CA file of the next drivers.
type textFiles struct {
	x                       *trial
	credentialsFile, caFile string
	// credentials and ca are valid contents, and token is the API token in credentials.
	credentials, ca, token string
}

func (x *trial) useTextFiles() *textFiles {
	var own api.Credentials
	x.must(api.Unmarshal([]byte(real.Credentials()), &own))
	f := &textFiles{
		x: x, credentialsFile: filepath.Join(x.TempDir(), "ci.lockd"), caFile: filepath.Join(x.TempDir(), "ca.pem"),
		credentials: real.Credentials() + "\n", ca: own.CA, token: own.Token,
	}
	x.env = append(x.env, "LOCKD_CREDENTIALS="+f.credentialsFile, "LOCKD_CACERT="+f.caFile)
	return f
}

func (f *textFiles) start(credentials, ca string) *driver {
	f.x.must(os.WriteFile(f.credentialsFile, []byte(credentials), 0o600))
	f.x.must(os.WriteFile(f.caFile, []byte(ca), 0o600))
	return f.x.start(job{})
}

func (f *textFiles) wantLock(credentials, ca string) {
	f.x.Helper()
	d := f.start(credentials, ca)
	d.want("held .*")
	d.tell("release").want("released")
}

// wantRefusal checks that the error names file and the cause, and does not repeat the API token.
func (f *textFiles) wantRefusal(credentials, ca, file, cause string) {
	f.x.Helper()
	line := f.start(credentials, ca).next()
	isExplained := strings.Contains(line, file) && strings.Contains(line, cause)
	if !strings.HasPrefix(line, "failed ") || !isExplained {
		f.x.Fatalf("the driver says %q, want a failure with %s and %q", line, file, cause)
	}
	if strings.Contains(strings.ReplaceAll(line, "\x00", ""), f.token) {
		f.x.Fatalf("%q contains the API token", line)
	}
}

func readsUTF8(x *trial) {
	const bom = "\ufeff"
	f := x.useTextFiles()
	for _, form := range []struct{ start, lineEnd string }{{"", "\r\n"}, {bom, "\n"}, {bom, "\r\n"}, {"", "\r"}} {
		x.Logf("%q", form)
		save := func(text string) string { return form.start + strings.ReplaceAll(text, "\n", form.lineEnd) }
		f.wantLock(save(f.credentials), save(f.ca+"# Größe\n"))
	}
	f.wantLock(f.credentials, bom+"# the first of two files\n"+bom+f.ca)
	f.start(f.credentials, bom).want("failed .*")
}

func refusesOtherEncodings(x *trial) {
	f := x.useTextFiles()
	for _, other := range otherEncodings {
		x.Log(other.name)
		save := func(text string) string {
			if other.encoding == charmap.ISO8859_1 { // ASCII would be valid UTF-8
				text += "# Größe\n"
			}
			saved, err := other.encoding.NewEncoder().String(text)
			x.must(err)
			return saved
		}
		if other.isReadByGo && x.language == "Go" {
			f.wantLock(save(f.credentials), save(f.ca))
			continue
		}
		f.wantRefusal(save(f.credentials), f.ca, f.credentialsFile, "save the file as UTF-8")
		f.wantRefusal(f.credentials, save(f.ca), f.caFile, "save the file as UTF-8")
	}
}

func refusesLargeFiles(x *trial) {
	const limit, cause = 4 << 20, "at most 4194304 bytes"
	f := x.useTextFiles()
	padded := func(text string, size int) string { return text + strings.Repeat("\n", size-len(text)) }
	f.wantLock(padded(f.credentials, limit), f.ca)
	f.wantRefusal(padded(f.credentials, limit+1), f.ca, f.credentialsFile, cause)
	f.wantRefusal(f.credentials, padded(f.ca, limit+1), f.caFile, cause)
}
