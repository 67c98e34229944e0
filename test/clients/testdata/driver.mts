import { openSync } from "node:fs";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { Client, type Freeze, type Lock, LockdError, LockLost, Refused, Unavailable } from "lockd";

const job = JSON.parse(process.argv[2]);
const lines = createInterface(process.stdin)[Symbol.asyncIterator]();
let cancel = new AbortController();
process.on("SIGINT", () => cancel.abort("cancelled"));
let done = false;

function take(client: Client) {
  const options = {
    waitMs: job.Wait && job.Wait * 1000, signal: cancel.signal, reason: job.Reason, runId: job.Run, latest: job.Latest, minHoldMs: job.MinHold * 1000,
  };
  return job.Limit ? client.lockKey(job.Names[0], { ...options, limit: job.Limit }) : client.lock(job.Names, { ...options, shared: job.Shared, tree: job.Tree });
}

async function hold(client: Client) {
  await using lock = await take(client);
  console.log(`held ${lock.token} ${lock.slot} ${lock.previous?.end ?? "-"}`);
  lock.signal.addEventListener("abort", () => done || console.log("lost"));
  let line: string | undefined;
  while ((line = (await lines.next()).value) === "check") console.log(`valid ${lock.token}`);
  done = true;
  if (line === "throw") throw "thrown";
}

async function work(client: Client) {
  while (!done) {
    await using lock = await take(client);
    console.log(`in ${lock.token}`);
    await sleep(2);
    console.log(`out ${lock.token}`);
  }
}

interface Step {
  Do: keyof typeof steps;
  Client: string;
  Lock: string;
  Names: string[];
  Key: boolean;
  Count: number;
  Config: object;
  Options: object;
  End: string;
}

const clients = new Map<string, Client>();
const locks = new Map<string, Lock>();
const started: Promise<string>[] = [];
const spellings: Record<string, string> = {
  wait: "waitMs", min_hold: "minHoldMs", ttl: "ttlMs", lock_delay: "lockDelayMs", timeout: "timeoutMs", run_id: "runId",
  keep_on_failure: "keepOnFailureMs", outer_run_id: "outerRunId", until_success: "untilSuccess",
};

/** Translates Python's names and seconds. A name that begins with "=" is passed on as it is. */
function values(options: object): object {
  return Object.fromEntries(Object.entries(options).map(([given, raw]) => {
    const name = spellings[given] ?? given.replace(/^=/, "");
    const value = ["NaN", "Infinity", "-Infinity"].includes(raw) ? Number(raw) : raw;
    return [name, name.endsWith("Ms") && typeof value === "number" ? value * 1000 : value];
  }));
}

async function outcome(action: () => Promise<string>): Promise<string> {
  try {
    return await action();
  } catch (error) {
    if (error === "cancelled") return error;
    if (error instanceof Refused && error.removed) return `removed ${error.message}`;
    if (error instanceof Refused) return `refused ${error.code} ${error.message}`;
    if (error instanceof TypeError || error instanceof RangeError) return `invalid ${error.message}`;
    if (error instanceof LockLost) return `lost ${error.message}`;
    if (error instanceof Unavailable) return `unavailable ${error.message}`;
    if (error instanceof LockdError) return `failed ${error.message}`;
    return `crashed ${error}`;
  }
}

function clientOf(step: Step): Client {
  if (!clients.has(step.Client)) clients.set(step.Client, new Client(values(step.Config)));
  return clients.get(step.Client)!;
}

function takeStep(client: Client, step: Step, number: number): Promise<Lock> {
  const names = step.Names.map((name) => (typeof name === "string" ? name.replace("#", `${number}`) : name));
  const options = { ...values(step.Options), signal: step.Do === "lock" ? cancel.signal : undefined };
  return step.Key ? client.lockKey(names[0], options) : client.lock(names, options);
}

const show = (freeze: Freeze): string => [freeze.ref, freeze.id, freeze.reason, freeze.endsAt !== undefined].join();

/** The steps that console_test.go describes. */
const steps = {
  async lock(step: Step, number = 0): Promise<string> {
    const lock = await takeStep(clientOf(step), step, number);
    locks.set(step.Lock.replace("#", `${number}`), lock);
    return `held ${lock.token}`;
  },
  async start(step: Step): Promise<string> {
    for (let number = 0; number < step.Count; number++) started.push(outcome(() => steps.lock(step, number)));
    return "started";
  },
  async join(): Promise<string> {
    const words = (await Promise.all(started.splice(0))).map((line) => line.split(" ")[0]).sort();
    return [...new Set(words)].map((word) => `${word}=${words.filter((other) => other === word).length}`).join(" ");
  },
  async check(step: Step): Promise<string> {
    return `valid ${locks.get(step.Lock)!.token}`;
  },
  async upgrade(step: Step): Promise<string> {
    const lock = locks.get(step.Lock)!;
    const upgrading = lock.upgrade({ ...values(step.Options), signal: cancel.signal }).then(() => `held ${lock.token}`);
    if (!step.Count) return upgrading;
    started.push(outcome(() => upgrading));
    return "started";
  },
  async refs(step: Step): Promise<string> {
    const lock = locks.get(step.Lock)!;
    return [`slot ${lock.slot} of`, ...lock.refs.map((ref) => `${ref}=${lock.slots.get(ref)}`)].join(" ");
  },
  async labels(step: Step): Promise<string> {
    const lock = locks.get(step.Lock)!;
    return `${lock.labels.serial} ${lock.labelsOf.get(lock.refs.at(-1)!)!.serial}`;
  },
  async enter(step: Step): Promise<string> {
    await using lock = locks.get(step.Lock)!;
    console.log(lock && "inside");
    return "released";
  },
  async release(step: Step): Promise<string> {
    await locks.get(step.Lock)!.release();
    return "released";
  },
  async succeed(step: Step): Promise<string> {
    await locks.get(step.Lock)!.succeed();
    return "released";
  },
  async fail(step: Step): Promise<string> {
    const lock = await clientOf(step).lock(step.Names, values(step.Options));
    await lock.fail("no space\n\tleft " + "é".repeat(300));
    return "thrown";
  },
  async throw(step: Step): Promise<string> {
    const failure = new RangeError("dump -pSECRET");
    return clientOf(step).withLock(step.Names, values(step.Options), () => Promise.reject(failure)).catch((error) => {
      if (error !== failure) throw error;
      return "thrown";
    });
  },
  async abandon(step: Step): Promise<string> {
    await locks.get(step.Lock)!.abandon();
    return "released";
  },
  async work(step: Step): Promise<string> {
    const signal = step.End === "trap" ? cancel.signal : undefined;
    await clientOf(step).withLock(step.Names, { ...values(step.Options), signal }, async () => {
      if (step.End === "trap") cancel.abort();
      if (step.End === "cancel") await sleep(60_000, null, { signal: AbortSignal.abort() });
      if (step.End === "timeout") await sleep(60_000, null, { signal: AbortSignal.timeout(1) });
    }).catch((error) => {
      if (error.name !== "AbortError") throw error;
    });
    return "ended";
  },
  async previous(step: Step): Promise<string> {
    const { run_id, failure } = locks.get(step.Lock)!.previousFailure!;
    return `previous ${run_id} ${failure}`;
  },
  async close(step: Step): Promise<string> {
    await (clientOf(step) as any).close();
    return "closed";
  },
  async holders(step: Step): Promise<string> {
    const client: any = clientOf(step);
    const found: any[] = await (step.Key ? client.keyHolders(step.Names[0]) : client.holders(step.Names[0]));
    return "holders " + found.map((h) => [h.runId, h.token, h.reason, h.program, h.host, h.pid].join()).sort().join(";");
  },
  async stops(step: Step): Promise<string> {
    const found = await clientOf(step).holders(step.Names[0]);
    return "stops " + found.map((h) => (h.freeze ? show(h.freeze) : [h.reason, h.failure].join())).join(";");
  },
  async freezes(step: Step): Promise<string> {
    return steps.lock(step).catch((refusal: Refused) => "freezes " + refusal.freezes.map(show).join(";"));
  },
  async churn(step: Step): Promise<string> {
    for (let number = 0; number < step.Count; number++) {
      await (await takeStep(new Client(values(step.Config)), step, number)).release();
    }
    return "released";
  },
  async exhaust(): Promise<string> {
    try {
      for (;;) openSync("/dev/null", "r");
    } catch {
      return "exhausted";
    }
  },
  async block(step: Step): Promise<string> {
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, step.Count * 1000);
    return "blocked";
  },
};

async function runConsole(): Promise<void> {
  console.log("ready");
  for await (const line of lines) {
    const step: Step = JSON.parse(line);
    cancel = new AbortController();
    console.log((await outcome(() => steps[step.Do](step))).replaceAll("\n", " "));
  }
}

async function runJob(): Promise<void> {
  try {
    const client = new Client({ ttlMs: job.TTL * 1000, lockDelayMs: job.LockDelay * 1000 });
    if (job.Workers) {
      lines.next().then(() => (done = true));
      await Promise.all(Array.from({ length: job.Workers }, () => work(client)));
    } else {
      await hold(client);
    }
    console.log("released");
  } catch (error) {
    if (error instanceof LockLost) console.log("lost");
    else if (error instanceof Refused) console.log("refused", error.code);
    else console.log(typeof error === "string" ? error : `failed ${error}`);
  }
}

await (job.Console ? runConsole() : runJob());
process.stdin.destroy();
