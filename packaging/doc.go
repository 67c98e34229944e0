// Command packaging builds a release: archives, packages, container images, the Python wheel, the
// npm tarball, SBOMs and checksums. "make dist" and "make image" run it in this folder.
//
// The same commit and the same Go, npm and setuptools give the same bytes: no file records when it
// was built. It is a module of its own, so that users of the SDK do not depend on its libraries.
//
// Start reading at release.build.
package main
