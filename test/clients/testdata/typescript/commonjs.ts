// The test compiles this with "tsc --module commonjs" and no other option.
import { Client, type Holder, type Lock } from "lockd";

const client = new Client();
client
  .lock("prod/db", { reason: "compiled" })
  .then((lock: Lock) => client.holders("prod/db").then(([holder]: Holder[]) => `${lock.token} ${holder.reason}`))
  .then((line: string) => client.close().then(() => console.log(line)));
