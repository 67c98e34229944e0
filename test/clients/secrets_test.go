package clients

import (
	"strings"
)

func tellsOnlyTheTypeOfAnError(x *trial) {
	d := x.console()
	d.do(step{Do: "throw", Options: options{"run_id": "one"}}).want("thrown")
	d.do(step{Do: "lock", Lock: "next"}).want("held .*")
	d.do(step{Do: "previous", Lock: "next"}).want(`previous one (\*fs.PathError|OSError|RangeError|\S*Driver\$Thrown)`)
}

func repeatsNoSecretInAnAddress(x *trial) {
	d := x.console()
	token := "lockd_" + strings.Repeat("SECRET", 8)
	for _, address := range []string{"http://ci:SECRET@127.0.0.1:1", "ci:SECRET@127.0.0.1:1", token, "http://a?t=SECRET"} {
		d.do(step{Do: "lock", Client: address, Config: options{"addresses": []string{address}}}).want("(failed|invalid) .*" +
			"an address (contains a user, a password or a token: put the token into the credentials|is not a URL [^S]*)")
	}
}
