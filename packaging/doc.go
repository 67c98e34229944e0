// Command packaging builds a release: archives, packages, container images, SBOMs and checksums.
// "make dist" and "make image" run it in this folder.
//
// The same commit and the same Go give the same bytes: all times are that of the commit. It is a
// module of its own, so that users of the SDK do not depend on its libraries.
//
// Start reading at release.build.
package main
