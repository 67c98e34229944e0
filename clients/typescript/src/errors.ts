import { type Freeze, freezesIn } from "./freezes.js";
import { describeRefusal } from "./refusals.js";

/** The base of this package's errors. It is thrown itself for wrong settings, and by a closed client. */
export class LockdError extends Error {
  override name = this.constructor.name;
}

/** The cluster has refused a request, or the client has refused a bad value as "invalid_request". */
export class Refused extends LockdError {
  /** Says why, such as "occupied", "deadlock" or "forbidden". */
  readonly code: string;
  /** An operator took the request out of the queue, so the program should not ask again. */
  readonly removed: boolean;
  /** The freezes that are in the way of an "occupied" request. */
  readonly freezes: Freeze[];

  /** @param problem the whole answer (api/openapi.yaml), with the holders */
  constructor(readonly problem: Record<string, unknown>) {
    super(describeRefusal(problem));
    this.code = String(problem.code);
    this.removed = problem.removed === true;
    this.freezes = freezesIn(problem);
    // Node.js prints the enumerable properties of an uncaught error. These contain the text of other users, in which a
    // CI runner would obey commands.
    Object.defineProperties(this, { problem: { enumerable: false }, freezes: { enumerable: false } });
  }
}

/** No node has served the request in time. The message says how each one failed. */
export class Unavailable extends LockdError {}

/** Another run has the lock, or may soon have it. Stop the work. */
export class LockLost extends LockdError {}

// A process may load this package twice, with import and with require. instanceof accepts the errors of both.
for (const [name, type] of Object.entries({ LockdError, Refused, Unavailable, LockLost })) {
  const brand = Symbol.for(`lockd.${name}`);
  Object.defineProperty(type.prototype, brand, { value: true });
  Object.defineProperty(type, Symbol.hasInstance, {
    value(this: unknown, error: unknown): boolean {
      return this === type ? brand in Object(error) : Function.prototype[Symbol.hasInstance].call(this, error);
    },
  });
}

export function isRefused(error: unknown, ...codes: string[]): boolean {
  return error instanceof Refused && codes.includes(error.code);
}
