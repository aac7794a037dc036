/** Requests over HTTP, with retries, and subscriptions that resume after a lost connection. */

import { AuthenticationError, ClientError, ConnectError, DisconnectedError } from "./errors.js";
import { InvalidResponseError, OperationError, ResponseTimeoutError } from "./errors.js";
import { EventParser, encodeRequest, parseJson, parseResponse, prepareVariables, readData } from "./protocol.js";
import { blameOldServer, resumeAfter, selectsMessage, shownPosition } from "./protocol.js";
import type { TypedDocument, Variables } from "./protocol.js";

/** When to repeat a failed request. The delay doubles with each attempt; half of it is random. */
export interface Retries {
  readonly maxRetries: number;
  /** Attempts to resume a subscription between two messages. */
  readonly maxReconnects: number;
  readonly firstDelay: number;
  readonly maxDelay: number;
  /** Longest delay that the server may ask for, in milliseconds. If it asks for more, the request fails. */
  readonly maxRetryAfter: number;
  /** Milliseconds without data after which a stream counts as disconnected. Servers send a heartbeat more often. */
  readonly streamTimeout: number;
  /** Creates idempotency keys: under one key, the server executes a mutation only once. */
  readonly createKey: () => string;
  /** Returns numbers from 0 to 1: the random part of each delay. */
  readonly jitter: () => number;
}

/** Codes of Node.js for a connection that could not be established. Browsers do not tell. */
const CONNECT_ERROR_CODES = [
  "ECONNREFUSED",
  "EAI_AGAIN",
  "EHOSTUNREACH",
  "ENETUNREACH",
  "ENOTFOUND",
  "UND_ERR_CONNECT_TIMEOUT",
];

const REQUEST_ID_HEADER = "x-request-id";

const DEFAULT_RETRIES: Retries = {
  // With the other defaults, the attempts take 12 seconds at least, in which a server can restart.
  maxRetries: 6,
  maxReconnects: 30,
  firstDelay: 250,
  maxDelay: 10_000,
  maxRetryAfter: 60_000,
  streamTimeout: 60_000,
  createKey,
  jitter: Math.random,
};

export interface ClientOptions {
  /** An API key or a token, or a function that returns one. It is called again when the token has expired. */
  readonly token?: string | (() => string | Promise<string>) | undefined;
  /** The tenant to use. Default: that of the key, or else of the server. */
  readonly tenant?: string | undefined;
  /** Further HTTP headers of each request. */
  readonly headers?: { readonly [name: string]: string } | undefined;
  /** Maximum time for a response, in milliseconds. */
  readonly timeout?: number | undefined;
  /** How often and when a failed request is repeated. */
  readonly retries?: Partial<Retries> | undefined;
  /** Sends the requests, in place of the global `fetch`. */
  readonly fetch?: typeof fetch | undefined;
}

export interface RequestOptions {
  /** Ends the request or the subscription when it is aborted. */
  readonly signal?: AbortSignal | undefined;
}

/**
 * Sends requests of one tenant to a server. The URL may have those of several servers with the same tenants, separated
 * by commas. If one fails, the next is used.
 */
export class Transport {
  protected static readonly endpoint: string = "/graphql";
  private urls: readonly string[];
  private options: ClientOptions;
  private readonly retries: Retries;
  private token: string | null = null;
  /**
   * The highest journal position that this client has seen. Its reads show at least that one, and therefore its own
   * writes. Set it to the position of another client to read what that one has written.
   */
  position = 0;
  /**
   * How old the data of queries may be, in milliseconds. If it is not 0, any node of a cluster can read its copy of the
   * data. Reads still show this client's own writes.
   */
  maxStaleness = 0;

  constructor(url: string, options: ClientOptions = {}) {
    const urls = url.split(",").map((each) => each.trim());
    // A page may use a path on its own server.
    if (!urls.every((each) => /^(https?:\/\/|\/)/.test(each))) {
      throw new TypeError(`\`${url}\` is not the URL of a server, such as http://127.0.0.1:8484`);
    }
    this.urls = urls.map((each) => each.replace(/\/+$/, "").replace(/\/graphql(\/app)?$/, "") + new.target.endpoint);
    this.options = options;
    this.retries = { ...DEFAULT_RETRIES, ...options.retries };
  }

  /** Returns a client with the rights of `principal` alone, one of the users for whom the token acts. */
  actingFor(principal: string): this {
    const client = Object.assign(Object.create(Object.getPrototypeOf(this) as object) as this, this);
    // `fetch` sends a byte for each character, and removes spaces at the ends, which could give another user's name.
    if (principal !== principal.trim()) throw new TypeError("a principal must not start or end with whitespace");
    const bytes = String.fromCharCode(...new TextEncoder().encode(principal));
    client.options = { ...this.options, headers: { ...this.options.headers, "x-memql-principal": bytes } };
    return client;
  }

  /** Sends a query or a mutation. Returns its data. */
  async query<D, V>(document: TypedDocument<D, V>, variables: V, options: RequestOptions = {}): Promise<D> {
    const prepared = prepareVariables(document, variables, this.retries.createKey);
    const state = new RetryState(this.retries, this.retries.maxRetries, typeof this.options.token === "function");
    for (;;) {
      const url = this.urls[0] ?? "";
      const timeout = new RequestTimeout(options.signal);
      timeout.start(this.options.timeout ?? 60_000);
      let error: ClientError;
      try {
        const body = encodeRequest(document, prepared, this.position);
        const accept = "application/graphql-response+json, application/json;q=0.9";
        const response = await this.send(url, body, accept, timeout);
        return (await this.readResponse(response, url)) as D;
      } catch (exception) {
        error = timeout.toClientError(exception, url, false);
      } finally {
        timeout.close();
      }
      error = await checkVersion(error, url, this.options, options.signal);
      // If the response was lost, the server may have executed the request.
      const isRepeatable = error.isUnsent || (document.isRepeatable && error.isTemporary);
      await this.waitBeforeRetry(state, error, isRepeatable, options.signal);
      this.skipServer(url);
    }
  }

  /** Starts a subscription. Yields the data of each message. */
  async *subscribe<D, V>(
    document: TypedDocument<D, V>,
    variables: V,
    options: RequestOptions = {},
  ): AsyncGenerator<D, void> {
    const current = prepareVariables(document, variables, this.retries.createKey);
    const state = new RetryState(this.retries, this.retries.maxReconnects, typeof this.options.token === "function");
    let isStarted = false;
    for (;;) {
      const url = this.urls[0] ?? "";
      const timeout = new RequestTimeout(options.signal);
      timeout.start(this.options.timeout ?? 60_000);
      let error: ClientError;
      try {
        const body = encodeRequest(document, current, this.position);
        const response = await this.send(url, body, "text/event-stream", timeout);
        if (!response.headers.get("content-type")?.startsWith("text/event-stream") || !response.body) {
          await this.readResponse(response, url);
          throw new InvalidResponseError(`the response from ${url} is not an event stream`);
        }
        isStarted = true;
        const events = new EventParser();
        const reader = response.body.getReader();
        for (;;) {
          timeout.start(this.retries.streamTimeout);
          const { done, value } = await reader.read();
          if (done) break;
          // The time that the caller takes for a message does not count.
          timeout.stop();
          for (const text of events.feed(value)) {
            const data = this.readBody(parseJson(text, url), response.status) as Variables;
            if (resumeAfter(document, current, data)) throw new DisconnectedError(`${url} ended the stream`);
            state.reset();
            if (selectsMessage(document, data)) yield data as D;
          }
          if (events.isComplete) return;
        }
        throw new DisconnectedError(`${url} ended the stream`);
      } catch (exception) {
        error = timeout.toClientError(exception, url, true);
      } finally {
        timeout.close();
      }
      error = await checkVersion(error, url, this.options, options.signal);
      // Without a cursor, messages could be missing after a reconnect.
      if (isStarted && !document.resumption) throw error;
      await this.waitBeforeRetry(state, error, error.isTemporary, options.signal);
      this.skipServer(url);
    }
  }

  /** Returns the data of a response, or throws its errors. */
  private async readResponse(response: Response, url: string): Promise<unknown> {
    return this.readBody(
      await parseResponse(response, url),
      response.status,
      response.headers.get("retry-after"),
    );
  }

  /** Returns the data of a parsed response, or throws its errors. */
  private readBody(body: unknown, status: number, retryAfter: string | null = null): unknown {
    this.position = Math.max(this.position, shownPosition(body));
    return readData(body, status, retryAfter);
  }

  private async send(url: string, body: string, accept: string, timeout: RequestTimeout): Promise<Response> {
    const { token, tenant } = this.options;
    this.token ??= checkToken(typeof token === "function" ? await token() : (token ?? null));
    const headers: { [name: string]: string } = { "content-type": "application/json", ...this.options.headers, accept };
    if (tenant !== undefined) headers["x-memql-tenant"] = tenant;
    if (this.maxStaleness > 0) headers["x-memql-max-staleness"] = String(this.maxStaleness / 1000);
    if (this.token !== null) headers["authorization"] = `Bearer ${this.token}`;
    const send = this.options.fetch ?? fetch;
    // A page sends no ID: a gateway of another origin may allow only the headers that it knows.
    const isPage = Boolean((globalThis as { location?: unknown }).location);
    const hasId = Object.keys(headers).some((name) => name.toLowerCase() === REQUEST_ID_HEADER);
    const id = isPage || hasId ? null : `memql-${createKey()}`;
    if (id) headers[REQUEST_ID_HEADER] = id;
    const response = await send(url, { method: "POST", headers, body, signal: timeout.signal });
    if (id) checkRequestId(response, id, url);
    return response;
  }

  /** Uses the next server from now on, because this one has failed. */
  private skipServer(url: string): void {
    if (url === this.urls[0]) this.urls = [...this.urls.slice(1), url];
  }

  /** Waits until the next attempt. Throws the error if there must not be one. */
  private async waitBeforeRetry(
    state: RetryState,
    error: ClientError,
    isRepeatable: boolean,
    signal: AbortSignal | undefined,
  ): Promise<void> {
    if (error instanceof AuthenticationError) this.token = null;
    const delay = state.delayAfter(error, isRepeatable);
    await new Promise<void>((resolve, reject) => {
      const abort = () => (clearTimeout(timer), reject(signal?.reason));
      const timer = setTimeout(() => (signal?.removeEventListener("abort", abort), resolve()), delay);
      if (signal?.aborted) abort();
      else signal?.addEventListener("abort", abort, { once: true });
    });
  }
}

/**
 * Returns the `error` of a request to `url`, or a `ServerTooOldError` if that explains it. The version isn't remembered,
 * since the server may be upgraded at any time.
 */
async function checkVersion(
  error: ClientError,
  url: string,
  options: ClientOptions,
  signal: AbortSignal | undefined,
): Promise<ClientError> {
  if (!(error instanceof OperationError && error.code === "GRAPHQL_INVALID")) return error;

  const server = url.replace(/\/graphql(\/app)?$/, "");
  const send = options.fetch ?? fetch;
  const timeout = new RequestTimeout(signal);
  timeout.start(options.timeout ?? 60_000);
  try {
    const response = await send(`${server}/livez`, { headers: { ...options.headers }, signal: timeout.signal });
    return blameOldServer(error, await response.json(), server || "/");
  } catch {
    return error; // A proxy may not pass this route on.
  } finally {
    timeout.close();
  }
}

/** Throws if a response has the ID of another request. A proxy may remove the ID, or set one of another form. */
function checkRequestId(response: Response, id: string, url: string): void {
  const ids: readonly string[] = response.headers.get(REQUEST_ID_HEADER)?.match(/memql-[0-9a-f]{32}/g) ?? [];
  if (ids.some((each) => each !== id)) {
    throw new InvalidResponseError(
      `the response from ${url} belongs to another request; check that no proxy caches responses`,
    );
  }
}

/** Returns the token if a header can have it: `fetch` would report another one like a lost connection. */
function checkToken(token: string | null): string | null {
  if (token === null || /^[\x20-\x7e]*$/.test(token.trim())) return token;
  throw new ClientError("`token` has a character that no API key has; set it to the key alone, as it was created");
}

/** The failed attempts of one request, or of a subscription since its last message. */
class RetryState {
  private attempts = 0;
  private isTokenRenewed = false;

  constructor(
    private readonly retries: Retries,
    private readonly maxAttempts: number,
    private readonly canRenewToken: boolean,
  ) {}

  reset(): void {
    [this.attempts, this.isTokenRenewed] = [0, false];
  }

  /** Returns the milliseconds to wait before the next attempt. Throws the error if there must not be one. */
  delayAfter(error: ClientError, isRepeatable: boolean): number {
    if (error instanceof AuthenticationError && this.canRenewToken && !this.isTokenRenewed) {
      this.isTokenRenewed = true;
      return 0;
    }
    const { maxRetryAfter, firstDelay, maxDelay, jitter } = this.retries;
    if (!isRepeatable || this.attempts === this.maxAttempts || error.retryAfter > maxRetryAfter) throw error;
    const delay = Math.min(maxDelay, firstDelay * 2 ** Math.min(this.attempts, 30));
    this.attempts += 1;
    return Math.max(error.retryAfter, delay * (0.5 + jitter() / 2));
  }
}

/** Aborts a request after a time, or when the caller aborts it. */
class RequestTimeout {
  private readonly controller = new AbortController();
  private timer: ReturnType<typeof setTimeout> | undefined;
  private isExpired = false;
  private readonly abort = () => this.controller.abort(this.callerSignal?.reason);

  constructor(private readonly callerSignal: AbortSignal | undefined) {
    if (callerSignal?.aborted) this.abort();
    else callerSignal?.addEventListener("abort", this.abort, { once: true });
  }

  get signal(): AbortSignal {
    return this.controller.signal;
  }

  start(milliseconds: number): void {
    this.stop();
    this.timer = setTimeout(() => {
      this.isExpired = true;
      this.controller.abort();
    }, milliseconds);
  }

  stop(): void {
    clearTimeout(this.timer);
  }

  close(): void {
    this.stop();
    this.callerSignal?.removeEventListener("abort", this.abort);
    this.controller.abort();
  }

  /**
   * Converts an error of `fetch`. A timeout is temporary only for a stream: to repeat a request that is slow would make
   * the server slower.
   */
  toClientError(error: unknown, url: string, isStream: boolean): ClientError {
    if (this.callerSignal?.aborted) throw this.callerSignal.reason;
    if (error instanceof ClientError) return error;
    if (this.isExpired && isStream) return new DisconnectedError(`no data from ${url} in time`);
    if (this.isExpired) return new ResponseTimeoutError(`no response from ${url} in time`);
    const cause = (error as { cause?: { code?: string } } | null)?.cause;
    if (CONNECT_ERROR_CODES.includes(cause?.code ?? "")) return new ConnectError(`can't connect to ${url}`);
    if (error instanceof TypeError) return new DisconnectedError(`the connection to ${url} ended before the response`);
    throw error;
  }
}

function createKey(): string {
  // `randomUUID` is missing on pages that were loaded without encryption.
  const bytes = crypto.getRandomValues(new Uint8Array(16));
  return Array.from(bytes, (byte) => byte.toString(16).padStart(2, "0")).join("");
}
