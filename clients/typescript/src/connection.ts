/** The requests of a database and its users, whose reads see what any of them has written. */

import {
  ClientError,
  ForbiddenError,
  NotFoundError,
  OperationError,
  ResponseTimeoutError,
} from "./core/errors.js";
import type { Operation, Variables } from "./core/protocol.js";
import { Transport } from "./core/transport.js";
import type { ClientOptions, RequestOptions } from "./core/transport.js";
import { operations } from "./operations.js";
import { findUnknownOptions } from "./options.js";
import { addArguments } from "./variables.js";

/** Users whose last events may not be memories yet. Those of earlier ones have long been consolidated. */
const REMEMBERED_WRITERS = 10_000;
/** The longest delay of `setTimeout`, which takes a longer one for none. */
const MAX_TIMER = 2 ** 31 - 1;
const UNCONSOLIDATED_CODES = ["NOT_CONSOLIDATED", "CONSOLIDATION_WAITS", "CONSOLIDATION_OFF"];
/** The code with which an overloaded server refuses a context. */
const OVERLOADED = "OVERLOADED";
/** Those that depend on the user's time zone. Other reads don't store it, so that an erased user stays empty. */
const DATED_OPERATIONS = /^(RecordEvents|Search|\w*Context\w*|Agenda|Ask|Recap)$/;

export interface ConnectionOptions extends ClientOptions {
  /** Gets each warning once, such as that the server has no embedding model. Default: `console.warn`. */
  readonly onWarning?: ((message: string) => void) | undefined;
}

export function isOverload(error: unknown): error is OperationError {
  return error instanceof OperationError && error.code === OVERLOADED;
}

class TypedTransport extends Transport {
  protected static override readonly endpoint: string = "/graphql/app";
}

export class Connection {
  principal: string | null = null;
  /** The principal's time zone, until the server has it. */
  unsentTimeZone: string | undefined;
  /** Whether this program has opened a directory, whose server it may have started just now. */
  isLocal = false;
  /** Ends the requests of a caller who would rather go on without their result. */
  private deadline: AbortController | undefined;
  private transport: Transport;
  private readonly userTransport: Transport;
  /** The headers of each, without the principal. */
  private headers: ClientOptions["headers"];
  private readonly userHeaders: ClientOptions["headers"];
  /** What all users of a database have in common. */
  private readonly shared = {
    position: 0,
    /** The position of the last events that no read has waited for: by user, and under null for all of them. */
    unreadEvents: new Map<string | null, number>(),
    warnings: new Set<string>(),
  };

  constructor(
    readonly url: string,
    private readonly options: ConnectionOptions,
  ) {
    this.transport = new Transport(url, options);
    this.headers = options.headers;
    // This is the server's default, but a user's rights must not depend on which server answers. A page has no
    // administrator's key, and a gateway of another origin may allow only the headers that it knows.
    const headers = { ...options.headers, "x-memql-end-user": "true" };
    this.userTransport = globalThis.location ? this.transport : new Transport(url, { ...options, headers });
    this.userHeaders = globalThis.location ? options.headers : headers;
  }

  actingFor(principal: string): Connection {
    const transport = this.userTransport.actingFor(principal);
    const changes = { principal, transport, headers: this.userHeaders };
    return Object.assign(Object.create(Connection.prototype) as Connection, this, changes);
  }

  /** Its users keep their own transport, and so go to their own partitions. */
  inPartition(journal: string): Connection {
    // `fetch` sends a byte for each character.
    const bytes = String.fromCharCode(...new TextEncoder().encode(journal));
    const headers = { ...this.options.headers, "x-memql-partition": bytes };
    const transport = new Transport(this.url, { ...this.options, headers });
    return Object.assign(Object.create(Connection.prototype) as Connection, this, { transport, headers });
  }

  /** Returns this connection for the API of the tenant's type definitions. */
  toTypedApi(): Connection {
    const own = new TypedTransport(this.url, { ...this.options, headers: { ...this.headers } });
    const transport = this.principal === null ? own : own.actingFor(this.principal);
    return Object.assign(Object.create(Connection.prototype) as Connection, this, { transport });
  }

  /**
   * Calls `read` with a connection whose requests throw `ResponseTimeoutError` after some milliseconds, and aren't
   * repeated if the server is overloaded. The limit ends with that call.
   */
  async limitTime<T>(milliseconds: number, read: (connection: Connection) => Promise<T>): Promise<T> {
    const deadline = new AbortController();
    const abort = () => deadline.abort(new ResponseTimeoutError(`no response from ${this.url} in time`));
    const timer = setTimeout(abort, Math.min(milliseconds, MAX_TIMER));
    try {
      return await read(Object.assign(Object.create(Connection.prototype) as Connection, this, { deadline }));
    } finally {
      clearTimeout(timer);
    }
  }

  /** Runs an operation, and returns its data. */
  async query<T>(operation: Operation, variables: object): Promise<T> {
    if (this.unsentTimeZone !== undefined && DATED_OPERATIONS.test(operation.name ?? "")) {
      await this.sendTimeZone(this.unsentTimeZone);
    }
    this.sharePosition();
    try {
      return await this.send<T>(operation, variables);
    } finally {
      this.sharePosition();
    }
  }

  /** Runs an operation, and returns its field `result`. */
  async execute<T>(operation: Operation, variables: object): Promise<T> {
    const data = await this.query<{ result: T }>(operation, variables);
    return data.result;
  }

  async *subscribe<T>(
    operation: Operation,
    variables: object,
    options: RequestOptions,
  ): AsyncGenerator<T, void> {
    this.sharePosition();
    for await (const data of this.transport.subscribe<T, object>(operation, variables, options)) {
      this.sharePosition();
      yield data;
    }
  }

  /** Lets the next read wait for the memories of the events up to this position, by default the last. */
  noteEvents(position: number = this.shared.position): void {
    const { unreadEvents } = this.shared;
    for (const name of [this.principal, null]) {
      const previous = unreadEvents.get(name) ?? 0;
      unreadEvents.delete(name);
      unreadEvents.set(name, Math.max(position, previous));
    }
    if (unreadEvents.size > REMEMBERED_WRITERS) unreadEvents.delete(unreadEvents.keys().next().value ?? null);
  }

  /** Runs a query, whose result includes the memories and facts of the events that were added. */
  async read<T>(operation: Operation, variables: Variables): Promise<T> {
    const { unreadEvents } = this.shared;
    const position = unreadEvents.get(this.principal);
    const result = await (position
      ? this.readWaiting<T>(operation, variables)
      : this.execute<T>(operation, variables));
    if (unreadEvents.get(this.principal) === position) unreadEvents.delete(this.principal);
    const { embedder, notices = [] } = (result ?? {}) as { embedder?: string; notices?: string[] };
    for (const notice of notices) {
      if (embedder && notice.startsWith("there is no embedder")) {
        this.warnOnce(
          "the server has no embedding model and searches by words alone: `memql embedder install`",
        );
      } else if (/^the (server has no parser|embedding model can't read)/.test(notice)) this.warnOnce(notice);
    }
    return result;
  }

  /** Like `read`, but a filter that names a conversation which has not begun matches nothing. */
  async readFiltered<T>(operation: Operation, variables: Variables): Promise<T> {
    try {
      return await this.read(operation, variables);
    } catch (error) {
      if (!(error instanceof NotFoundError && error.problems[0]?.place?.endsWith("where.stream")))
        throw error;
      return this.read(operation, addArguments(variables, { where: { id: { in: [] } } }));
    }
  }

  private async send<T>(operation: Operation, variables: object): Promise<T> {
    const { deadline, transport } = this;
    if (!deadline || operation.keyPaths)
      return transport.query<T, object>(operation, variables, { signal: deadline?.signal });
    const options = { signal: deadline.signal };
    try {
      return await transport.query<T, object>({ ...operation, isRepeatable: false }, variables, options);
    } catch (error) {
      if (isOverload(error) || !(operation.isRepeatable && error instanceof ClientError && error.isTemporary))
        throw error;
      return transport.query<T, object>(operation, variables, options);
    }
  }

  private async sendTimeZone(timeZone: string): Promise<void> {
    try {
      await this.execute(operations.setTimeZone, { input: { timeZone } });
    } catch (error) {
      if (!(error instanceof ForbiddenError)) throw error;
      this.warnOnce("`timeZone` is ignored, since this key may not write: the stored zone counts");
    }
    this.unsentTimeZone = undefined;
  }

  private async readWaiting<T>(operation: Operation, variables: Variables): Promise<T> {
    const waiting = addArguments(variables, { waitForMemories: true });
    try {
      // A read that has waited for memories in vain would wait as long again with each retry.
      return await this.execute<T>({ ...operation, isRepeatable: false, waitFor: "own" }, waiting);
    } catch (error) {
      if (error instanceof OperationError && UNCONSOLIDATED_CODES.includes(error.code)) {
        this.warnOnce(`not all messages are memories yet, so results may lack some (${error.code})`);
        return this.execute(operation, variables);
      }
      if (isOverload(error)) {
        if (this.deadline) throw error;
        await new Promise((resolve) => setTimeout(resolve, error.retryAfter));
      }
      // A write may have taken effect, and would get another idempotency key.
      if (error instanceof ClientError && error.isTemporary && !error.isUnsent && !operation.keyPaths) {
        return this.execute({ ...operation, waitFor: "own" }, waiting);
      }
      throw error;
    }
  }

  private sharePosition(): void {
    this.transport.position = this.shared.position = Math.max(this.shared.position, this.transport.position);
  }

  /** Throws for an unknown option: a mistyped `expires` or `idempotencyKey` must not be dropped. */
  checkOptions(call: string, options: unknown, names: readonly string[]): void {
    const [problem] = findUnknownOptions(call, options, names);
    if (problem) throw new TypeError(problem);
  }

  warn(message: string): void {
    (this.options.onWarning ?? console.warn)(`MemQL: ${message}`);
  }

  warnOnce(message: string): void {
    if (!this.shared.warnings.has(message)) this.warn(message);
    this.shared.warnings.add(message);
  }
}
