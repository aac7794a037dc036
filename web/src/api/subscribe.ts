import { createClient, type Client, type FormattedExecutionResult, type Sink } from "graphql-ws";
import type { Operation } from "./operation";
import { authorizationHeaders, viewedPrincipal } from "./session";
import { splitTenant } from "./tenant";

/** `waiting`: not connected yet, or connecting again. Nothing is lost meanwhile. */
export type ConnectionState = "waiting" | "live" | "failed";

export interface Subscriber<Result> {
  onMessage: (result: Result) => void;
  onStateChange?: (state: ConnectionState, problem?: string) => void;
}

interface Message {
  __typename: string;
  cursor?: string;
  after?: string | null;
  /** Of errors only. */
  problems?: unknown[];
  message?: string;
}

type ResultSink<Result> = Sink<FormattedExecutionResult<Result, unknown>>;

/** The server closes connections with this code when the credentials have ended. */
const SIGNED_OUT = 4403;

const clients = new Map<string | undefined, Client>();
/** The clients with an open connection, which later subscriptions share. */
const connectedClients = new Set<Client>();

function clientOf(tenant: string | undefined): Client {
  let client = clients.get(tenant);
  if (!client) {
    const url = new URL("graphql", document.baseURI);
    url.protocol = url.protocol.replace("http", "ws");
    const { name, partition, endUser } = splitTenant(tenant);
    client = createClient({
      url: url.href,
      connectionParams: () => ({
        ...authorizationHeaders(),
        tenant: name,
        partition,
        principal: endUser ?? viewedPrincipal,
      }),
      retryAttempts: Infinity,
      retryWait: (retries) =>
        new Promise((resolve) => setTimeout(resolve, Math.min(250 * 2 ** retries, 5000))),
      shouldRetry: (event) => !(event instanceof CloseEvent && event.code === SIGNED_OUT),
    });
    const created = client;
    created.on("connected", () => connectedClients.add(created));
    created.on("closed", () => connectedClients.delete(created));
    clients.set(tenant, client);
  }
  return client;
}

/** Close all connections, for example after signing out. */
export function closeConnections(): void {
  for (const client of clients.values()) void client.dispose();
  clients.clear();
}

/** Receive the messages of a subscription until the returned function is called.
 *
 * After an interruption it continues with the message after the last one received: the operation must have the
 * variable `after`, and select `cursor` in its messages and `after` in `ResumeAfter`. */
export function subscribe<Result extends object, Variables extends { after?: string | null }>(
  operation: Operation<Result, Variables>,
  variables: Variables,
  tenant: string | undefined,
  subscriber: Subscriber<Result>,
): () => void {
  const client = clientOf(tenant);
  // graphql-ws sends this object again whenever it reconnects, so the subscription continues after the last cursor.
  const position = { ...variables };
  let stop = () => {};
  let isStopped = false;

  const setState = (state: ConnectionState, problem?: string) => {
    if (!isStopped) subscriber.onStateChange?.(state, problem);
  };
  const stopListening = [
    client.on("connected", () => setState("live")),
    client.on("closed", () => setState("waiting")),
  ];

  function start() {
    const sink: ResultSink<Result> = {
      next({ data, errors }) {
        if (isStopped) return;
        if (errors) {
          setState("failed", errors[0]?.message);
          return;
        }
        if (!data) return;
        const message = Object.values(data)[0] as Message;
        if (message.problems) {
          setState("failed", message.message);
          return;
        }
        setState("live");
        if (message.__typename === "ResumeAfter") position.after = message.after ?? position.after;
        else {
          if (message.cursor) position.after = message.cursor;
          subscriber.onMessage(data);
        }
      },
      error(problem) {
        setState("failed", Array.isArray(problem) ? problem[0]?.message : "The connection was closed.");
      },
      complete() {
        // The server ends subscriptions that are far behind, and all of them when it stops.
        if (!isStopped) setTimeout(() => !isStopped && start(), 500);
      },
    };
    stop = client.subscribe<Result>(
      { query: operation.text, operationName: operation.name, variables: position },
      sink,
    );
  }
  start();
  if (connectedClients.has(client)) queueMicrotask(() => setState("live"));
  return () => {
    isStopped = true;
    stop();
    for (const remove of stopListening) remove();
  };
}
