// Calls of the HTTP API. An error has the code of the problem, or none if the node did not answer. Its isInDoubt
// says that the call may have changed something.

const timeoutMS = 8000;

// The cookie of a sign-in counts only with its page key. Unlike a cookie, local storage belongs to one port.
const keyName = `lockd page key ${location.pathname}`;
export const keepPageKey = (key) => localStorage.setItem(keyName, key);
export const forgetPageKey = () => localStorage.removeItem(keyName);

export function pageKey() {
  try {
    return localStorage.getItem(keyName) ?? "";
  } catch { // a browser that blocks storage can still show an open cluster
    return "";
  }
}

export const signInHeaders = () => ({ "Lockd-Page-Key": pageKey() });

// followPageKey calls onChange when another tab signs in or out.
export const followPageKey = (onChange) => addEventListener("storage", ({ key }) => key === keyName && onChange());

export async function send(method, path, body) {
  let response, answer;
  try {
    response = await fetch(`v1/${path}`, {
      method,
      headers: { ...signInHeaders(), ...(body && { "Content-Type": "application/json" }) },
      body: body && JSON.stringify(body),
      signal: AbortSignal.timeout(timeoutMS),
    });
    answer = await response.json();
  } catch {
    throw Object.assign(new Error("This node does not answer."), { isInDoubt: method !== "GET" });
  }
  if (response.ok) return answer;
  const detail = answer.detail ?? `status ${response.status}`;
  const isInDoubt = method !== "GET" && [undefined, "outcome_unknown", "internal"].includes(answer.code);
  throw Object.assign(new Error(`${detail[0].toUpperCase()}${detail.slice(1)}.`), { code: answer.code, isInDoubt });
}

// get leaves out empty parameters, and repeats one for each item of an array.
export function get(path, parameters = {}) {
  const pairs = Object.entries(parameters).flatMap(([name, values]) => [values].flat().map((value) => [name, value]));
  return send("GET", `${path}?${new URLSearchParams(pairs.filter(([, value]) => value))}`);
}

// pathOf returns the path for a name's kind.
export const pathOf = (name) => (name.key ? "keys" : "locks");
