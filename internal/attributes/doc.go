// Package attributes converts the attributes of an acquire to the form in which responses and the audit
// log show them.
package attributes
