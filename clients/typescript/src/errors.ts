/** The base of this package's errors. It is thrown itself for wrong settings. */
export class LockdError extends Error {
  override name = this.constructor.name;
}

/** The cluster has refused a request. */
export class Refused extends LockdError {
  /** Says why, such as "occupied", "deadlock" or "forbidden". */
  readonly code: string;

  /** @param problem the whole answer (api/openapi.yaml), with the holders */
  constructor(readonly problem: Record<string, unknown>) {
    super(`${problem.code}: ${problem.detail}`);
    this.code = String(problem.code);
  }
}

/** No node has served the request in time. The message says how each one failed. */
export class Unavailable extends LockdError {}

/** Another run has the lock, or may soon have it. Stop the work. */
export class LockLost extends LockdError {}

export function isRefused(error: unknown, ...codes: string[]): boolean {
  return error instanceof Refused && codes.includes(error.code);
}
