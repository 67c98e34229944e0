// Command mutants breaks the product on purpose, in copies of the source tree, and checks that a
// test notices each fault. Run it with "make mutants". README.md describes the tables and verdicts.
package main
