/** The client in Node.js, which can also open a data directory. */

import { spawn } from "node:child_process";
import type { Socket } from "node:net";
import { createInterface } from "node:readline";

import { Connection } from "./connection.js";
import { readData } from "./core/protocol.js";
import { Database } from "./database.js";
import type { ConnectOptions } from "./database.js";
import { CONNECTION_OPTIONS } from "./options.js";

export * from "./index.js";

export interface OpenOptions extends Pick<ConnectOptions, "tenant" | "timeout" | "onWarning"> {
  /** Settings of the server, such as `{ embedder: "none" }`. A running one with others gives `SETTINGS_DIFFER`. */
  readonly settings?: Readonly<Record<string, string | number | boolean>>;
  /** The command that starts `memql`. Default: the one on PATH. */
  readonly program?: readonly string[];
}

interface Address {
  readonly url: string;
  readonly key: string;
  readonly path: string;
}

/**
 * Uses the data directory at `path`, or a temporary one. If it has no server, one is started, which ends with the last
 * program that uses it. Throws `UnavailableError` if that fails.
 */
export async function open(path?: string, options: OpenOptions = {}): Promise<Database> {
  // Such as a variable that is not set. The data would be deleted at the end.
  if (path === "")
    throw new TypeError("the path is empty; name a directory, or pass none for a temporary one");
  const attachment = new Attachment(path, options);
  let address = await attachment.find().catch(async (error: unknown) => {
    await attachment.close();
    throw error;
  });
  const connection = new Connection(address.url, {
    ...options,
    token: () => address.key,
    fetch: (url, request) =>
      fetch(address.url + new URL(String(url)).pathname, request).catch(async (error: Error) => {
        // The server has ended. The transport repeats the request, which then goes to the next one.
        if ((error.cause as NodeJS.ErrnoException)?.code === "ECONNREFUSED")
          address = await attachment.find();
        throw error;
      }),
  });
  connection.isLocal = true;
  connection.checkOptions("open", options, ["settings", "program", ...CONNECTION_OPTIONS]);
  return new Database(connection, {
    path: address.path,
    url: () => address.url,
    close: () => attachment.close(),
  });
}

/** A process of `memql attach`. It holds the lock by which a server knows its users, since Node.js can't. */
class Attachment {
  private readonly child;
  private readonly lines: AsyncIterator<string>;
  private readonly ended: Promise<void>;
  private finding: Promise<Address> | null = null;
  private failure = "";

  constructor(path: string | undefined, { settings = {}, program = ["memql"] }: OpenOptions) {
    const overrides = Object.entries(settings).map(([name, value]) => `--set=${name}=${value}`);
    const [command = "", ...rest] = [...program, "attach", ...overrides, ...(path ? ["--", path] : [])];
    // Detached, it doesn't get this program's Ctrl-C, and ends when its input does.
    this.child = spawn(command, rest, { detached: true });
    this.ended = new Promise((resolve) => this.child.on("close", () => resolve()));
    this.child.on("error", (error) => (this.failure = error.message));
    this.child.stdin.on("error", () => undefined); // It has ended, which `ask` reports.
    this.child.stderr.on("data", (text: Buffer) => (this.failure = (this.failure + text).slice(-2000)));
    this.lines = createInterface(this.child.stdout)[Symbol.asyncIterator]();
  }

  find(): Promise<Address> {
    return (this.finding ??= this.ask().finally(() => (this.finding = null)));
  }

  async close(): Promise<void> {
    this.keepProgramAlive(true);
    this.child.stdin.end();
    await this.ended;
  }

  private async ask(): Promise<Address> {
    this.keepProgramAlive(true);
    this.child.stdin.write("\n");
    const line = await Promise.race([this.lines.next(), this.ended]);
    if (!line || line.done) await this.ended;
    this.keepProgramAlive(false);
    const response = line && !line.done ? JSON.parse(line.value) : this.describeEnd();
    return readData(response.errors ? response : { data: response }, 200) as Address;
  }

  private describeEnd(): object {
    const hint = "install the full package with pipx or `uv tool`, or use connect(url)";
    const message = `\`memql attach\` is not running: ${this.failure.trim() || "it was closed"} (${hint})`;
    return { errors: [{ message, extensions: { code: "SERVER_MISSING", reason: "unavailable" } }] };
  }

  /** A program that doesn't call `close` must still be able to end. */
  private keepProgramAlive(isWaiting: boolean): void {
    const pipes = [this.child.stdin, this.child.stdout, this.child.stderr] as unknown as Socket[];
    for (const handle of [this.child, ...pipes]) handle[isWaiting ? "ref" : "unref"]();
  }
}
