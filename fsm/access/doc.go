// Package access decides who may do what. It is pure: the users, their rules and the hashes of
// their tokens are replicated, so every node decides in the same way.
//
// A user has a name, a token and rules. A Rule allows a verb on the names that match a pattern,
// such as "lock prod". There are no rules that deny, no roles and no order among rules: more
// rules allow more.
//
//	read    looks, lists and watches
//	lock    also acquires, with every option, and releases
//	break   also takes locks from others
//	admin   is everything, the cluster and backups included, and has no pattern
//
//	prod         the reference prod and all below it
//	prod/*       all below prod
//	prod*        all references that begin with prod, such as production/db
//	key:deploy   the key deploy
//	key:deploy*  all keys that begin with deploy
//	*            everything
//
// It guarantees:
//
//   - What no rule allows is refused. The zero values of all types allow nothing.
//   - A rule that matches a reference matches all below it, so a tree lock needs only a rule for
//     its own name.
//   - A user who is removed and added again is a new user, with another number.
//
// The package never sees a token, only its hash. It has no clock: a token expires when the leader's
// ExpireTokens is applied, so the lock table treats that like any revocation.
//
// Names are made canonical by ParseRule, before an operation enters the log, because Unicode
// tables change with the Go release. Registry.Apply compares bytes.
//
// Start reading at Rules.Allows for the decision, and at Registry.Apply for the operations.
package access
