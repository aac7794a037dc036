/** GraphQL over HTTP without the connection: documents, and the parsing of responses and event streams. */

import { CLIENT_VERSION } from "./client_version.js";
import { AuthenticationError, ConflictError, ForbiddenError, InvalidInputError, InvalidResponseError } from "./errors.js";
import { LimitExceededError, NotFoundError, OperationError, RequirementError, ServerBusyError } from "./errors.js";
import { ServerTooOldError, UnavailableError } from "./errors.js";
import type { GraphqlError } from "./errors.js";

export type Variables = { [name: string]: unknown };

/** An operation. Without a text, the client sends its ID, which the server knows from `documents.json`. */
export interface Operation {
  readonly name: string;
  readonly id?: string;
  readonly text: string | null;
  /** Where the variables have idempotency keys; `*` stands for each item of a list. */
  readonly keyPaths?: readonly (readonly string[])[];
  /** Whether sending the operation twice has the same effect as sending it once. */
  readonly isRepeatable: boolean;
  /**
   * How a subscription resumes: `variable` takes the last cursor of the field `field`. A message of the type `endType`
   * says that the server ends the stream, and where to resume.
   */
  readonly resumption?: { readonly variable: string; readonly field: string; readonly endType?: string };
  /** The types of messages that a subscription selects; others are not yielded. Without any, all are. */
  readonly messageTypes?: readonly string[];
  /** With "own", `waitForMemories` waits for the caller's events alone. */
  readonly waitFor?: "own";
}

/** An operation with the types of its data and variables. */
export interface TypedDocument<Data, Variables> extends Operation {
  /** Never set: it only carries the types. */
  readonly types?: (variables: Variables) => Data;
}

// Requests

/** Returns the body of a request. Its reads show at least the state at `position`. */
export function encodeRequest(operation: Operation, variables: Variables, position: number): string {
  const source = operation.text === null ? { documentId: operation.id } : { query: operation.text };
  const extensions = { atLeast: position, waitFor: operation.waitFor };
  return JSON.stringify({ ...source, operationName: operation.name, variables, extensions });
}

/** Returns the variables as JSON, with the idempotency keys that the caller has not set. */
export function prepareVariables(operation: Operation, variables: unknown, createKey: () => string): Variables {
  const result = JSON.parse(JSON.stringify(variables ?? {})) as Variables;
  for (const path of operation.keyPaths ?? []) addKey(result, path, createKey);
  return result;
}

function addKey(value: unknown, path: readonly string[], createKey: () => string): void {
  const [step = "", ...rest] = path;
  if (step === "*") {
    if (Array.isArray(value)) for (const item of value) addKey(item, rest, createKey);
  } else if (typeof value === "object" && value !== null) {
    const fields = value as Variables;
    if (rest.length > 0) addKey(fields[step], rest, createKey);
    else fields[step] ??= createKey();
  }
}

/** Sets the variables to resume after this message. Returns whether the server ends the stream with it. */
export function resumeAfter(operation: Operation, variables: Variables, data: Variables): boolean {
  if (!operation.resumption) return false;
  const { variable, field, endType } = operation.resumption;
  const message = data[field] as Variables | null;
  const isEnd = endType !== undefined && message?.["__typename"] === endType;
  variables[variable] = isEnd ? message?.["after"] : (message?.["cursor"] ?? variables[variable]);
  return isEnd;
}

/** Returns whether a subscription selects this message. */
export function selectsMessage({ messageTypes }: Operation, data: Variables): boolean {
  const message = Object.values(data)[0] as Variables | null | undefined;
  return !messageTypes || messageTypes.includes(String(message?.["__typename"]));
}

// Responses

const BUSY_STATUSES = [429, 502, 503, 504];
/** Codes of errors in a stream whose token has expired. */
const EXPIRED_TOKEN_CODES = ["UNAUTHENTICATED", "TOKEN_EXPIRED", "EXPIRED"];
const ERRORS_BY_REASON: { readonly [reason: string]: typeof OperationError } = {
  invalid: InvalidInputError,
  not_found: NotFoundError,
  conflict: ConflictError,
  forbidden: ForbiddenError,
  limit: LimitExceededError,
  unavailable: UnavailableError,
};

interface ErrorJson {
  readonly message?: string;
  readonly path?: readonly (string | number)[];
  readonly extensions?: { readonly [name: string]: unknown };
}

/** Returns the parsed body of a response. */
export async function parseResponse(response: Response, url: string): Promise<unknown> {
  const text = await response.text();
  try {
    return parseJson(text, url);
  } catch (error) {
    // A proxy in front of the server may refuse a request in its own format.
    if (![401, 403, ...BUSY_STATUSES].includes(response.status)) throw error;
    return { errors: [{ message: response.statusText, extensions: { code: `HTTP_${response.status}` } }] };
  }
}

/** Returns the journal position that a response shows; 0 if it does not say. */
export function shownPosition(body: unknown): number {
  const { extensions } = (body ?? {}) as { extensions?: { position?: unknown } };
  return typeof extensions?.position === "number" ? extensions.position : 0;
}

export function parseJson(text: string, url: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    throw new InvalidResponseError(`the response from ${url} is not GraphQL`);
  }
}

/** Returns the data of a parsed response, or throws its errors. */
export function readData(body: unknown, status: number, retryAfter: string | null = null): unknown {
  const { data, errors } = (body ?? {}) as { data?: unknown; errors?: readonly ErrorJson[] };
  if (!errors?.length) {
    if (data === undefined || data === null) {
      throw new InvalidResponseError("the response has neither data nor errors");
    }
    return data;
  }
  const details = errors.map((error) => ({
    message: error.message ?? "",
    code: String(error.extensions?.["code"] ?? "REFUSED"),
    requestId: String(error.extensions?.["requestId"] ?? ""),
    path: error.path ?? [],
    extensions: error.extensions ?? {},
  }));
  const retryDelay = Math.max(...details.map((error) => Number(error.extensions["retryAfterMs"] ?? 0)));
  const ErrorType = selectErrorType(details, status, retryDelay);
  throw new ErrorType(details, status, data, parseRetryAfter(retryAfter) || retryDelay);
}

function selectErrorType(errors: readonly GraphqlError[], status: number, retryDelay: number): typeof OperationError {
  if (status === 401 || errors.some((error) => EXPIRED_TOKEN_CODES.includes(error.code))) return AuthenticationError;
  if (BUSY_STATUSES.includes(status) || retryDelay > 0) return ServerBusyError;
  if (status === 403 || errors[0]?.code === "FORBIDDEN") return ForbiddenError;
  if (errors[0]?.code === "REQUIREMENT_FAILED") return RequirementError;
  return ERRORS_BY_REASON[String(errors[0]?.extensions["reason"])] ?? OperationError;
}

/** Returns the milliseconds of a Retry-After header, which has seconds or a date. */
function parseRetryAfter(value: string | null): number {
  if (value === null) return 0;
  const seconds = Number(value);
  const milliseconds = Number.isNaN(seconds) ? Date.parse(value) - Date.now() : seconds * 1000;
  return Number.isNaN(milliseconds) ? 0 : Math.max(0, milliseconds);
}

/**
 * Returns a `ServerTooOldError` in place of the `error` for an invalid request, if the server at `url` is older than this
 * client. `health` is the parsed body of its route `/livez`.
 */
export function blameOldServer(error: OperationError, health: unknown, url: string): OperationError {
  const version = String((health as { version?: unknown } | null)?.version);
  if (!isOlder(version, CLIENT_VERSION)) return error;

  const reason = error.errors[0]?.message.replace(/\.$/, "");
  const code = "SERVER_TOO_OLD";
  const message =
    `the server at ${url} has version ${version}, ` +
    `and doesn't understand this request from a client of version ${CLIENT_VERSION}: ${reason}`;
  const hint = `upgrade the server to ${CLIENT_VERSION}, or use a client of version ${version}`;
  const extensions = { problems: [{ code, message, place: null, hint }] };
  const details = { message, code, requestId: error.requestId, path: [], extensions };
  return new ServerTooOldError([details], error.status, undefined, 0);
}

/** Compares the major and minor numbers: a patch release doesn't change the schema. False for other texts. */
function isOlder(version: string, other: string): boolean {
  const [major = NaN, minor = NaN] = version.split(".").map(Number);
  const [otherMajor = NaN, otherMinor = NaN] = other.split(".").map(Number);
  return major < otherMajor || (major === otherMajor && minor < otherMinor);
}

/** Parses a stream of server-sent events. `isComplete` is true after the last one. */
export class EventParser {
  isComplete = false;
  private readonly decoder = new TextDecoder();
  private rest = "";
  private event = "";
  private data: string[] = [];

  /** Yields the data of the messages that end in this chunk. */
  *feed(chunk: Uint8Array): Generator<string> {
    const lines = (this.rest + this.decoder.decode(chunk, { stream: true })).split("\n");
    this.rest = lines.pop() ?? "";
    for (const line of lines.map((line) => line.replace(/\r$/, ""))) {
      const [, name, value = ""] = /^([^:]*)(?::[ ]?(.*))?$/su.exec(line) ?? [];
      if (name === "event") this.event = value;
      else if (name === "data") this.data.push(value);
      else if (line === "") {
        const [event, text] = [this.event, this.data.join("\n")];
        [this.event, this.data] = ["", []];
        if (event === "complete") {
          this.isComplete = true;
          return;
        }
        if (event === "next") yield text;
      }
    }
  }
}
