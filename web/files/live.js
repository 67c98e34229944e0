// All tabs share one event stream, because a browser opens only six HTTP/1 connections to a node.
// The tab that has a Web Lock reads the stream and tells the others. Events only say that something
// has changed; the views then read the state again.

import { signInHeaders } from "./api.js";

const name = `lockd events ${location.pathname}`;
// A node sends a heartbeat every 10 s.
const silenceMS = 25000;
const retryMS = 1000;
// A stream is dropped for a moment if it brings more than this in a second.
const floodBytes = 256 << 10;

const pause = (ms) => new Promise((resolve) => setTimeout(resolve, ms));

// follow calls onChange after events, and when the stream begins or ends. It returns a function that
// tells whether the stream is open.
export function follow(onChange) {
  const channel = new BroadcastChannel(name);
  let open = true, heardAt = performance.now(), reading = null;

  const hear = (news) => {
    const changed = news.changed || news.open !== open;
    [open, heardAt] = [news.open, performance.now()];
    if (changed) onChange();
  };
  const tell = (news) => {
    channel.postMessage(news);
    hear(news);
  };
  channel.onmessage = ({ data }) => hear(data);

  // A tab that is shown takes the stream over, because browsers may suspend the others.
  async function takeOver(steal) {
    reading?.abort();
    const own = (reading = new AbortController());
    if (!navigator.locks) { // plain HTTP beyond loopback: each visible tab reads for itself
      if (!document.hidden) await readAgainAndAgain(own.signal, hear);
      return;
    }
    const options = steal ? { steal } : { signal: own.signal };
    await navigator.locks.request(name, options, () => readAgainAndAgain(own.signal, tell)).catch(() => {
      if (reading === own) takeOver(false);
    });
  }
  document.addEventListener("visibilitychange", () => takeOver(!document.hidden));
  takeOver(!document.hidden);
  return () => open && performance.now() - heardAt < silenceMS;
}

async function readAgainAndAgain(stop, tell) {
  while (!stop.aborted) {
    const flooded = await read(stop, tell).catch(() => false);
    if (stop.aborted) return;
    if (!flooded) tell({ open: false });
    await pause(retryMS);
  }
}

// read reads one stream. It returns true if it has dropped the stream because of a flood.
async function read(stop, tell) {
  const request = new AbortController();
  const abort = () => request.abort();
  stop.addEventListener("abort", abort, { signal: request.signal });
  let silence = setTimeout(abort, silenceMS);
  try {
    const response = await fetch("v1/events", { headers: signInHeaders(), signal: request.signal });
    if (!response.ok) return false;
    const reader = response.body.getReader();
    for (let second = 0, size = 0; size < floodBytes; ) {
      const { done, value } = await reader.read();
      if (done) return false;
      clearTimeout(silence);
      silence = setTimeout(abort, silenceMS);
      tell({ open: true, changed: true });
      const now = Math.floor(Date.now() / 1000);
      [second, size] = [now, (now === second ? size : 0) + value.length];
    }
    return true;
  } finally {
    clearTimeout(silence);
    abort();
  }
}
