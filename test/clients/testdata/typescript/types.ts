// The test only checks the types of this file. withLock must refuse generators, and accept other work.
import { Client, type Lock } from "lockd";

const client = new Client();

function* steps(lock: Lock): Generator<number> {
  yield lock.token;
}

async function* asyncSteps(lock: Lock): AsyncGenerator<number> {
  yield lock.token;
}

// @ts-expect-error a generator function
client.withLock("a", {}, steps);
// @ts-expect-error an async generator function
client.withLock("a", {}, asyncSteps);
// @ts-expect-error a bound one
client.withLock("a", {}, steps.bind(null));
// @ts-expect-error a function that returns a generator
client.withLock("a", {}, (lock) => steps(lock));

export const token: Promise<number> = client.withLock("a", {}, async (lock) => lock.token);
export const tokens: Promise<number[]> = client.withLock("a", {}, (lock) => Array.from(steps(lock)));
export const untyped: Promise<string> = client.withLock("a", {}, () => JSON.parse("1"));
export const explicit: Promise<number> = client.withLock<number>("a", {}, () => 1);
export const parameter: Parameters<Client["withLock"]>[2] = () => 1;
export const wrap = <T>(work: (lock: Lock) => T): Promise<Awaited<T>> => client.withLock("a", {}, work);
export const wrapAsync = <T>(work: () => T | Promise<T>): Promise<T> => client.withLock("a", {}, work);
