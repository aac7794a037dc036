/**
 * Errors of requests.
 *
 *     ClientError
 *     ├─ ConnectError             the connection could not be established
 *     ├─ DisconnectedError        the connection ended before the response: the request may have been executed
 *     ├─ ResponseTimeoutError     no response arrived in time; the server may still be executing the request
 *     ├─ InvalidResponseError     the response is not GraphQL
 *     └─ OperationError           the server refused the operation, or a part of it; `problems` says why
 *        ├─ AuthenticationError   the token is missing, invalid or expired
 *        ├─ ForbiddenError        you don't have permission
 *        ├─ InvalidInputError     the input is invalid
 *        ├─ NotFoundError         something that the input names does not exist, or you may not see it
 *        ├─ ConflictError         the data has changed: read it again, and decide anew
 *        │  └─ RequirementError   a REQUIRE of the statement is not met; `message` is its author's
 *        ├─ LimitExceededError    a limit was exceeded: request less
 *        ├─ ServerTooOldError     the server is older than this client, and doesn't understand the request
 *        ├─ UnavailableError      the tenant, or a part of it, is unavailable at the moment
 *        └─ ServerBusyError       a rate limit or an overload; `retryAfter` says how long to wait
 *
 * If `isTemporary` is true, the same request may succeed later. The client has then retried it already, unless that
 * could have written something twice.
 */

/** One problem of a request. `place` is the path in the input, or the line and column of a query. */
export interface Problem {
  readonly code: string;
  readonly message: string;
  readonly place: string | null;
  readonly hint: string | null;
  /** The message with the text of the query, and a mark below the place. */
  readonly rendered?: string | null;
}

export interface GraphqlError {
  readonly message: string;
  readonly code: string;
  readonly requestId: string;
  readonly path: readonly (string | number)[];
  readonly extensions: { readonly [name: string]: unknown };
}

/** A request failed. */
export class ClientError extends Error {
  /** Whether the request certainly did not reach the server. */
  readonly isUnsent: boolean = false;
  /** Whether the same request may succeed later. */
  readonly isTemporary: boolean = false;
  /** Milliseconds that the server asks to wait before the next request. */
  readonly retryAfter: number = 0;

  constructor(message: string) {
    super(message);
    this.name = new.target.name;
  }
}

export class ConnectError extends ClientError {
  override readonly isUnsent = true;
  override readonly isTemporary = true;
}

export class DisconnectedError extends ClientError {
  override readonly isTemporary = true;
}

export class ResponseTimeoutError extends ClientError {}

export class InvalidResponseError extends ClientError {}

/**
 * The server returned errors. `data` is the part of the result that it returned in spite of them: if a mutation has
 * several fields, the others may have been executed.
 */
export class OperationError extends ClientError {
  override readonly isTemporary: boolean;
  override readonly retryAfter: number;
  readonly problems: readonly Problem[];

  constructor(
    readonly errors: readonly GraphqlError[],
    readonly status: number,
    readonly data: unknown,
    retryAfter: number,
  ) {
    const problems = errors.flatMap(problemsOf);
    super(problems.map(formatProblem).join("; "));
    this.problems = problems;
    this.isTemporary = errors.every((error) => error.extensions["retryable"] === true);
    this.retryAfter = retryAfter;
  }

  get code(): string {
    return this.errors[0]?.code ?? "REFUSED";
  }

  get requestId(): string {
    return this.errors[0]?.requestId ?? "";
  }
}

function problemsOf({ code, message, extensions }: GraphqlError): readonly Problem[] {
  return (extensions["problems"] as readonly Problem[] | undefined) ?? [{ code, message, place: null, hint: null }];
}

export function formatProblem({ code, message, place, hint }: Problem): string {
  return `${place ? `${place}: ` : ""}${message} [${code}]${hint ? ` (${hint})` : ""}`;
}

export class AuthenticationError extends OperationError {}

export class ForbiddenError extends OperationError {}

export class InvalidInputError extends OperationError {}

export class NotFoundError extends OperationError {}

export class ConflictError extends OperationError {}

export class RequirementError extends ConflictError {
  override readonly message: string = this.problems[0]?.message ?? "";
}

export class LimitExceededError extends OperationError {}

export class ServerTooOldError extends OperationError {}

export class UnavailableError extends OperationError {}

export class ServerBusyError extends OperationError {
  override readonly isTemporary = true;
}
