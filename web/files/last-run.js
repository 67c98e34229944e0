// The last run of a job. One that was cancelled leaves no trace in the resource's record, only in the long history.

import { get } from "./api.js";
import { remembered } from "./readers.js";

// Each job costs a request, so the page reads a few at a time and remembers them.
const parallelReads = 5, maxJobs = 500, spansRead = 20, rememberMS = 15000;

const unfinished = new Map();

const keyOf = ({ ref, succeeded_at }) => `last run ${succeeded_at} ${ref}`;

// unfinishedRun returns the span of the job's last run, if readLastRuns has found that it had no result.
export const unfinishedRun = (job) => unfinished.get(keyOf(job));

export async function readLastRuns(jobs) {
  const list = jobs.slice(0, maxJobs);
  const read = (job) => remembered(keyOf(job), () => rememberMS, () => readLastRun(job)).catch(() => undefined);
  for (let i = 0; i < list.length; i += parallelReads) await Promise.all(list.slice(i, i + parallelReads).map(read));
}

async function readLastRun(job) {
  const { spans } = await get("timeline", { ref: job.ref, limit: spansRead, consistency: "stale" });
  const last = spans.find(({ ref, kind, mode }) => ref === job.ref && kind === "job" && mode === "exclusive");
  if (last && !last.verdict) unfinished.set(keyOf(job), last);
  else unfinished.delete(keyOf(job));
}
