// Calls of the HTTP API. An error has the code of the problem, or none if the node did not answer.

const timeoutMS = 8000;

export async function send(method, path, body) {
  let response, answer;
  try {
    response = await fetch(`v1/${path}`, {
      method,
      headers: body && { "Content-Type": "application/json" },
      body: body && JSON.stringify(body),
      signal: AbortSignal.timeout(timeoutMS),
    });
    answer = await response.json();
  } catch {
    throw new Error("This node does not answer.");
  }
  if (response.ok) return answer;
  const detail = answer.detail ?? `status ${response.status}`;
  throw Object.assign(new Error(`${detail[0].toUpperCase()}${detail.slice(1)}.`), { code: answer.code });
}

// get leaves out empty parameters, and repeats one for each item of an array.
export function get(path, parameters = {}) {
  const pairs = Object.entries(parameters).flatMap(([name, values]) => [values].flat().map((value) => [name, value]));
  return send("GET", `${path}?${new URLSearchParams(pairs.filter(([, value]) => value))}`);
}

// pathOf returns the path for a name's kind.
export const pathOf = (name) => (name.key ? "keys" : "locks");
