package clients

import (
	"os"
	"path/filepath"

	"lockd/api"
	"lockd/test/real"
	"lockd/test/textfiletest"
)

func readsAnyEncoding(x *trial) {
	var own api.Credentials
	x.must(api.Unmarshal([]byte(real.Credentials()), &own))
	credentials, authorities := textfiletest.Forms(real.Credentials()+"\n"), textfiletest.Forms("# Größe\n"+own.CA)
	credentialsFile, caFile := filepath.Join(x.TempDir(), "ci.lockd"), filepath.Join(x.TempDir(), "ca.pem")
	x.env = append(x.env, "LOCKD_CREDENTIALS="+credentialsFile, "LOCKD_CACERT="+caFile)
	start := func(credentials, authority []byte) *driver {
		x.must(os.WriteFile(credentialsFile, credentials, 0o600))
		x.must(os.WriteFile(caFile, authority, 0o600))
		return x.start(job{})
	}
	for _, form := range []string{
		"UTF-8 BOM, CRLF", "UTF-8, CR", "UTF-16LE BOM, CRLF", "UTF-16LE, no last LF", "UTF-16BE BOM, CR",
		"UTF-16BE, trailing blanks", "UTF-32LE BOM, LF", "UTF-32BE, LF",
	} {
		x.Log(form)
		d := start(credentials[form], authorities[form])
		d.want("held .*")
		d.tell("release").want("released")
	}
	plain, wide := credentials["UTF-8, LF"], authorities["UTF-16LE BOM, LF"]
	start(append(credentials["UTF-16LE BOM, LF"], 'x'), wide).want("failed .*as UTF-8.*")
	start(plain, append(wide, own.CA+own.CA...)).want("failed .*as UTF-8.*")
	start(plain, []byte("\ufeff")).want("failed .*")
}
