// A real node for the tests of a program.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { get } from "node:http";
import { type AddressInfo, createServer } from "node:net";
import { tmpdir } from "node:os";
import { LockdError } from "./errors.js";
import { testNodes } from "./redirect.js";
import { monotonic, sleep } from "./timers.js";

const START_MS = 30_000;

export interface TestNode {
  readonly url: string;
  /** Kills and deletes the node, and restores the environment. It may be called again. */
  stop(): Promise<void>;
  /** Is stop. */
  [Symbol.asyncDispose](): Promise<void>;
}

async function freeAddresses(): Promise<string[]> {
  const servers = [createServer().listen(0, "127.0.0.1"), createServer().listen(0, "127.0.0.1")];
  await Promise.all(servers.map((server) => once(server, "listening")));
  const addresses = servers.map((server) => `127.0.0.1:${(server.address() as AddressInfo).port}`);
  await Promise.all(servers.map((server) => once(server.close(), "close")));
  return addresses;
}

function isReady(url: string): Promise<boolean> {
  return new Promise((resolve) => {
    const request = get(url + "/readyz", { agent: false, timeout: 1000 });
    request.on("response", (response) => resolve(response.resume().statusCode === 200));
    request.on("timeout", () => request.destroy()).on("error", () => resolve(false));
  });
}

/**
 * Runs an empty node on a free port. Until it is stopped, new clients and child processes use it. So do the new calls
 * of an older client, unless that was given addresses or credentials.
 */
export async function startTestNode(program = "lockd"): Promise<TestNode> {
  const [[listen, peer], folder] = [await freeAddresses(), mkdtempSync(`${tmpdir()}/lockd`)];
  const env = Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith("LOCKD_")));
  const flags = [
    `--data-dir=${folder}/data`, `--socket=${folder}/socket`,
    `--listen=${listen}`, `--peer-listen=${peer}`, `--initial-cluster=n1=${peer}`,
  ];
  const child = spawn(program, flags, { env, stdio: ["ignore", "ignore", "pipe"] });
  const [url, before, kill] = [`http://${listen}`, { ...process.env }, () => child.kill("SIGKILL")];
  const variables = { LOCKD_ADDR: url, LOCKD_CREDENTIALS: "", LOCKD_CACERT: "" };
  let [log, hasEnded] = ["", false];
  child.stderr.on("data", (text) => (log += text));
  const ended = once(child, "close").catch((error) => (log += `${error.message}: install lockd, or pass its path`))
    .then(() => (hasEnded = true));
  process.on("exit", kill);
  const stop = async () => {
    testNodes.delete(url);
    for (const name of process.env.LOCKD_ADDR === url ? Object.keys(variables) : []) {
      if (before[name] === undefined) delete process.env[name];
      else process.env[name] = before[name];
    }
    process.off("exit", kill);
    kill();
    await ended;
    rmSync(folder, { recursive: true, force: true });
  };
  for (const deadline = monotonic() + START_MS; !(await isReady(url)); await sleep(20)) {
    if (!hasEnded && monotonic() < deadline) continue;
    await stop();
    throw new LockdError(`the node has not started: ${log}`);
  }
  Object.assign(process.env, variables);
  testNodes.add(url);
  return { url, stop, [Symbol.asyncDispose]: stop };
}
