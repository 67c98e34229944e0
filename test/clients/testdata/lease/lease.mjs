// Runs the driver in the working directory, and records what is left of a lease at each renewal.
import { appendFileSync } from "node:fs";
import { pathToFileURL } from "node:url";

const load = (file) => import(pathToFileURL(file));
const { now } = await load("node_modules/lockd/dist/clock.js");
const { Session } = await load("node_modules/lockd/dist/session.js");

const { noteKeepalive } = Session.prototype;
Session.prototype.noteKeepalive = function (...args) {
  const leftMs = this.renewedAt + 0.9 * this.ttlMs - now(); // the margin is a tenth
  appendFileSync(process.env.LOCKD_TEST_LEASES, `${leftMs / 1000}\n`);
  noteKeepalive.apply(this, args);
};
await load("driver.mjs");
