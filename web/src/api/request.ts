import { ApiError, type Problem } from "./errors";
import { readEvents } from "./eventStream";
import { fetchResponse, readJson } from "./http";
import type { Operation } from "./operation";
import { authorizationHeaders, viewedPrincipal } from "./session";
import { splitTenant } from "./tenant";

/** Header of a request to which the node that gets it responds, whichever has the tenant. */
export const THIS_NODE = { "x-memql-node": "local" };

/** The endpoint of the API that a tenant's type definitions give it. */
export const APP_PATH = "graphql/app";

/** Operations that concern the whole tenant, also on a page that shows one partition. The server finds their journals. */
const TENANT_OPERATIONS = [
  "ItemToCurate",
  "RunWrites",
  "PreviewWrite",
  "PreviewAnswers",
  "Erase",
  "PreviewErasure",
  "SavedQueries",
  "SaveQuery",
  "ReplaceSavedQuery",
  "DeleteSavedQuery",
];

/** The key of a result under which `request` notes its journal. No field of GraphQL has such a name. */
export const JOURNAL = "__journal";

/** Return the journal of a partitioned tenant from which a result came; `each` if it came from several. */
export const journalOf = (result: object | undefined) =>
  (result as { [JOURNAL]?: string } | undefined)?.[JOURNAL];

interface GraphqlResponse<Result> {
  extensions?: { partition?: string };
  data?: Result | null;
  errors?: { message: string; extensions?: { code?: string; problems?: Problem[]; retryable?: boolean } }[];
}

/** Run a query or mutation in a tenant. Throws an `ApiError` if it fails, also if only a part of it does. */
export async function request<Result, Variables>(
  operation: Operation<Result, Variables>,
  variables: Variables,
  tenant: string | undefined,
  signal?: AbortSignal,
  extraHeaders?: Record<string, string>,
): Promise<Result> {
  const response = await send(operation, variables, tenant, "application/json", signal, extraHeaders);
  const body = await readJson<GraphqlResponse<Result>>(response);
  const journal = body.extensions?.partition;
  return journal ? { ...dataOf(body), [JOURNAL]: journal } : dataOf(body);
}

/** Run a subscription over HTTP, such as a search that sends its results in steps, and yield its messages.
 * Throws an `ApiError` if it fails. */
export async function* requestMessages<Result, Variables>(
  operation: Operation<Result, Variables>,
  variables: Variables,
  tenant: string | undefined,
  signal?: AbortSignal,
): AsyncGenerator<Result> {
  const response = await send(operation, variables, tenant, "text/event-stream", signal);
  if (!response.body || response.headers.get("content-type")?.startsWith("application/json")) {
    yield dataOf(await readJson<GraphqlResponse<Result>>(response));
    return;
  }
  try {
    for await (const text of readEvents(response.body))
      yield dataOf(JSON.parse(text) as GraphqlResponse<Result>);
  } catch (error) {
    if (signal?.aborted || error instanceof ApiError) throw error;
    throw new ApiError("The connection was interrupted.", "OFFLINE", [], true);
  }
}

function send<Result, Variables>(
  operation: Operation<Result, Variables>,
  variables: Variables,
  tenant: string | undefined,
  accept: string,
  signal?: AbortSignal,
  extraHeaders?: Record<string, string>,
): Promise<Response> {
  const { partition } = splitTenant(tenant);
  const isRouted = extraHeaders?.["x-memql-principal"] ?? TENANT_OPERATIONS.includes(operation.name ?? "");
  const headers = {
    "content-type": "application/json",
    accept,
    ...callerHeaders(tenant),
    ...(partition && !isRouted && { "x-memql-partition": encodeHeader(partition) }),
    ...extraHeaders,
  };
  const body = JSON.stringify({ query: operation.text, operationName: operation.name, variables });
  return fetchResponse(new URL(operation.path ?? "graphql", document.baseURI), {
    method: "POST",
    headers,
    body,
    signal,
  });
}

/** Return the headers that say who sends a request, and for which tenant. */
export function callerHeaders(tenant: string | undefined): Record<string, string> {
  const { name, endUser = viewedPrincipal } = splitTenant(tenant);
  return {
    ...authorizationHeaders(),
    ...(name && { "x-memql-tenant": name }),
    ...(endUser && { "x-memql-principal": encodeHeader(endUser) }),
  };
}

/** Return the headers of a request that sees what an owner of items sees, who may also be a service or `local`. */
export function actingFor(user: string): Record<string, string> {
  return { "x-memql-principal": encodeHeader(user), "x-memql-end-user": "false" };
}

/** Returns a character for each byte of the text in UTF-8, since `fetch` sends a byte for each character. */
function encodeHeader(text: string): string {
  return String.fromCharCode(...new TextEncoder().encode(text));
}

function dataOf<Result>({ data, errors }: GraphqlResponse<Result>): Result {
  const error = errors?.[0];
  if (error) {
    const { code = "ERROR", problems, retryable } = error.extensions ?? {};
    throw new ApiError(error.message, code, problems, retryable);
  }
  if (!data) throw new ApiError("The server returned no data.", "EMPTY_RESULT");
  return data;
}
