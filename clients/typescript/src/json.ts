/** The body of a request or a response. api/openapi.yaml describes its fields. */
// eslint-disable-next-line @typescript-eslint/no-explicit-any -- as JSON.parse returns it
export type Json = Record<string, any>;
