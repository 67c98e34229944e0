// Package browser tests the web page in Chromium, against clusters of real processes. It is in the
// module test/tools, so that lockd does not depend on chromedp.
//
// Run it with "make browser". If LOCKD_SCREENSHOTS names a folder, the tests leave a picture of each
// state there: light, dark, and on a phone.
package browser
