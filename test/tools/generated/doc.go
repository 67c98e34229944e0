// Package generated tests the clients that oapi-codegen and openapi-typescript make of
// api/openapi.yaml with their defaults. The programs in testdata use them against a real node.
//
// Run it with "make recipes". It needs npm. "make versions" also installs .NET, and tests NSwag's C# client.
package generated
