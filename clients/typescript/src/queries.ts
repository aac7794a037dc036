/** Memories, documents, MemQL and GraphQL, with the rights of a key or of one of its users. */

import { readAnalytics } from "./analytics.js";
import type { Analytics, AnalyticsOptions } from "./analytics.js";
import type { Connection } from "./connection.js";
import type { AddOptions } from "./conversation.js";
import type { Problem } from "./core/errors.js";
import type { Operation } from "./core/protocol.js";
import { StatementError } from "./core/runtime.js";
import type { RequestOptions } from "./core/transport.js";
import type { Json } from "./core/values.js";
import { parseDocument, toFile } from "./documents.js";
import type {
  Document,
  DocumentChange,
  DocumentFile,
  DocumentJson,
  DocumentOptions,
  Domain,
} from "./documents.js";
import { operations } from "./operations.js";
import { collectPages } from "./pages.js";
import type { Page } from "./pages.js";
import { parseItem } from "./results.js";
import type { Item, ItemJson } from "./results.js";
import { withOwner } from "./team.js";
import { toExpiry, toParameters, toPayload } from "./variables.js";

export type Row = Record<string, Json>;

export interface ApiOptions {
  /** Whether the operation is one of `/graphql/app`. Default: false. */
  readonly typed?: boolean;
}

/** The result of a statement, with the notes of the server. After EXPLAIN or PROFILE, it has the `plan` as text. */
export type Rows<T = Row> = T[] & { notices: string[]; plan?: string };

/** The current rows of a live query, and how they differ from those before. At first, all rows are `added`. */
export type LiveRows<T = Row> = Readonly<Record<"rows" | "added" | "changed" | "removed", readonly T[]>>;

type Columns = readonly { readonly name: string }[];
type Outcome<T> = T & { readonly problems?: readonly Problem[] };
type TableJson = Outcome<{ columns: Columns; rows: Json[][]; notices: string[]; plan: string | null }>;
type KeyedRows = readonly { readonly key: string; readonly row: Json[]; readonly place: number | null }[];
/** A snapshot has `columns` and `rows`; a delta has the other lists. */
type ChangeJson = Outcome<
  { columns?: Columns; removed?: string[] } & Partial<Record<"rows" | "added" | "changed", KeyedRows>>
>;

const PAGE_SIZE = 50;

/** A vector of your own, and the name of its model. */
export interface Embedding {
  readonly model: string;
  readonly vector: readonly number[];
}

export interface RememberOptions extends AddOptions {
  /** With the key of an earlier memory, it becomes the next version of that. */
  readonly key?: string;
  /** Words by which `where` finds it. */
  readonly tags?: readonly string[];
  /** From 0 to 1. It can count in searches and retention rules. */
  readonly importance?: number;
  /** Any JSON, which is returned with the memory but not searched. */
  readonly payload?: unknown;
  /** The IDs of the items that it follows from. */
  readonly sources?: readonly string[];
  /** A vector of your own, in place of that of the text. */
  readonly embedding?: Embedding;
  /** With "organization", which a database may write and a user may not, all users read it. */
  readonly domain?: Domain;
  /** The team to which it belongs, and whose members read it. */
  readonly team?: string;
  /** Whether it is in each of its owner's contexts. Default: the server decides by its words. */
  readonly pinned?: boolean;
}

/** What a database and its users have in common. Pass users' text as parameters, never as part of a statement. */
export class Queries {
  private typedConnection: Connection | undefined;

  constructor(protected readonly connection: Connection) {}

  /** Stores `text` as a memory, unchanged. */
  async remember(text: string, options: RememberOptions = {}): Promise<Item> {
    const { key, expires, payload, sources = [], ...fields } = options;
    const note = await this.write(operations.remember, {
      ...withOwner(fields),
      text,
      domain: options.domain?.toUpperCase(),
      externalKey: key,
      onExistingKey: key === undefined ? undefined : "REPLACE",
      validTo: toExpiry(expires),
      payload: payload === undefined ? undefined : toPayload(payload),
      links: sources.map((id) => ({ kind: "DERIVED_FROM", target: { id } })),
    });
    if (options.pinned) {
      // It is stored, also if this key may not read.
      const pinned = await this.connection
        .execute<{ nodes: { id: string }[] }>(operations.pinned, {})
        .catch(() => null);
      if (pinned?.nodes.every(({ id }) => id !== note.id)) {
        this.connection.warnOnce(
          "a pinned note was stored, but reaches no prompt: see `withheldLabels` of the tenant",
        );
      }
    }
    return note;
  }

  /**
   * Puts the memory, fact or statement `id` into every context, and returns its new version. `reason` goes to the audit
   * log. The pin of an item of the organization or of a team reaches all its readers. Throws `LimitExceededError` if
   * too many are pinned.
   */
  async pin(id: string, options: { readonly reason?: string } = {}): Promise<Item> {
    this.connection.checkOptions("pin", options, ["reason"]);
    return this.write(operations.pin, { id, pinned: true, reason: options.reason });
  }

  /**
   * Keeps the item `id`, but only for the contexts that need it, and returns its new version. A memory takes its facts
   * and statements along. `reason` goes to the audit log.
   */
  async unpin(id: string, options: { readonly reason?: string } = {}): Promise<Item> {
    this.connection.checkOptions("unpin", options, ["reason"]);
    return this.write(operations.pin, { id, pinned: false, reason: options.reason });
  }

  /**
   * Returns the facts, statements and memories that every context has, by the user's choice or the server's. The pins
   * of the organization and of teams are among them only if the caller may change these.
   */
  async pinned(): Promise<Item[]> {
    return (await this.connection.read<{ nodes: ItemJson[] }>(operations.pinned, {})).nodes.map(parseItem);
  }

  /**
   * Stores `content`, a text in Markdown or a file, as a document, or as the next version of the one with this `key`.
   * With null, only the option `always` changes.
   */
  async putDocument(
    key: string,
    content: string | DocumentFile | null,
    options: DocumentOptions = {},
  ): Promise<DocumentChange> {
    const body = typeof content === "string" ? { text: content } : content && { file: await toFile(content) };
    const input = { ...withOwner(options), ...body, key, domain: options.domain?.toUpperCase() };
    const change = await this.connection.execute<DocumentChange>(operations.putDocument, { input });
    this.connection.noteEvents(); // The next read waits for the facts, entities and links that follow from it.
    return change;
  }

  /** Returns the documents that the caller may read, or those of one domain, in the order of their keys. */
  async documents(options: Pick<DocumentOptions, "domain"> = {}): Promise<Document[]> {
    this.connection.checkOptions("documents", options, ["domain"]);
    const variables = { domain: options.domain?.toUpperCase() };
    return (await this.readPages<DocumentJson>(operations.documents, variables)).map(parseDocument);
  }

  /** Forgets the document with this `key` in this `domain` or `team`, with its facts. It stays in the history. */
  async removeDocument(
    key: string,
    options: Pick<DocumentOptions, "domain" | "team"> = {},
  ): Promise<Pick<DocumentChange, "removed" | "outdatedAnswers">> {
    const input = { ...withOwner(options), key, domain: options.domain?.toUpperCase() };
    const change = await this.connection.execute<DocumentChange>(operations.removeDocument, { input });
    this.connection.noteEvents();
    return change;
  }

  /**
   * Runs the MemQL query `text`, with `params` as the values of its `$names`. Throws `StatementError`, which shows the
   * place, if it has a mistake.
   */
  async query<T = Row>(text: string, params: object = {}): Promise<Rows<T>> {
    const variables = { query: text, params: toParameters(params) };
    return toRows(await this.connection.read(operations.query, variables));
  }

  /**
   * Runs the MemQL statement `text`, such as CREATE, MERGE or REMEMBER, with `params` as in `query`. It takes effect
   * once.
   */
  async execute<T = Row>(text: string, params: object = {}): Promise<Rows<T>> {
    const input = { statement: text, params: toParameters(params) };
    return toRows(await this.connection.read(operations.write, { input }));
  }

  /**
   * Yields the rows of the MemQL query `text` with its `params`, and again whenever they change. It resumes after a
   * lost connection.
   */
  async *live<T = Row>(
    text: string,
    params: object = {},
    options: RequestOptions = {},
  ): AsyncGenerator<LiveRows<T>> {
    const isLive = /^LIVE\b/i.test(text.replace(/\/\/.*|\/\*[^]*?\*\//g, "").trimStart());
    const variables = { query: isLive ? text : `LIVE ${text}`, params: toParameters(params) };
    let columns: Columns = [];
    let previous = new Map<string, T>();
    for await (const { result } of this.connection.subscribe<{ result: ChangeJson }>(
      operations.live,
      variables,
      options,
    )) {
      if (result.problems) throw new StatementError(result.problems);
      columns = result.columns ?? columns;
      const [before, rows] = [previous, applyChange(previous, result, (values) => toRow<T>(columns, values))];
      const select = (from: Map<string, T>, test: (key: string, row: T) => boolean) =>
        [...from].filter(([key, row]) => test(key, row)).map(([, row]) => row);
      previous = rows;
      yield {
        rows: [...rows.values()],
        added: select(rows, (key) => !before.has(key)),
        changed: select(
          rows,
          (key, row) => before.has(key) && JSON.stringify(before.get(key)) !== JSON.stringify(row),
        ),
        removed: select(before, (key) => !rows.has(key)),
      };
    }
  }

  /** Returns figures for a period, by default for everything up to today: items, searches and answers over time. */
  async analytics(options: AnalyticsOptions = {}): Promise<Analytics> {
    this.connection.checkOptions("analytics", options, [
      "from",
      "to",
      "interval",
      "utcOffset",
      "by",
      "limit",
    ]);
    return readAnalytics(this.connection, options);
  }

  /**
   * Runs the GraphQL query or mutation `text` with its `variables`, and returns its data. With `typed`, it goes to the
   * API of the tenant's type definitions. A mutation is not repeated if its response is lost.
   */
  async graphql<T = Row>(text: string, variables: object = {}, options: ApiOptions = {}): Promise<T> {
    this.connection.checkOptions("graphql", options, ["typed"]);
    const operation = { name: "", text, isRepeatable: !text.includes("mutation") };
    return this.selectApi(options).query(operation, variables);
  }

  /**
   * Yields the data of each message of the GraphQL subscription `text` with its `variables`; with `typed`, of the API of
   * the tenant's type definitions. Throws `DisconnectedError` if the connection is lost.
   */
  subscribe<T = Row>(
    text: string,
    variables: object = {},
    options: RequestOptions & ApiOptions = {},
  ): AsyncGenerator<T, void> {
    return this.selectApi(options).subscribe({ name: "", text, isRepeatable: false }, variables, options);
  }

  private selectApi({ typed }: ApiOptions): Connection {
    return typed ? (this.typedConnection ??= this.connection.toTypedApi()) : this.connection;
  }

  protected async readPages<Node>(operation: Operation, variables: object): Promise<Node[]> {
    const readPage = (first: number, after: string | null) =>
      this.connection.execute<Page<Node>>(operation, { ...variables, first, after });
    return (await collectPages(readPage, PAGE_SIZE)).flat();
  }

  protected async write(operation: Operation, input: object): Promise<Item> {
    return parseItem((await this.connection.execute<{ item: ItemJson }>(operation, { input })).item);
  }
}

function toRows<T>({ problems, columns, rows, notices, plan }: TableJson): Rows<T> {
  if (problems) throw new StatementError(problems);
  const list = rows.map((values) => toRow<T>(columns, values));
  return Object.defineProperty(withNotices(list, notices), "plan", { value: plan ?? undefined });
}

/** Adds the notes of the server to a list, which still equals one without them. */
export function withNotices<T>(list: T[], notices: readonly string[]): T[] & { notices: string[] } {
  return Object.defineProperty(list, "notices", { value: notices }) as T[] & { notices: string[] };
}

function toRow<T>(columns: Columns, values: readonly Json[]): T {
  return Object.fromEntries(columns.map(({ name }, index) => [name, values[index]])) as T;
}

function applyChange<T>(
  previous: Map<string, T>,
  change: ChangeJson,
  parse: (values: Json[]) => T,
): Map<string, T> {
  const { rows: snapshot, added = [], changed = [], removed = [] } = change;
  const entries = snapshot ?? [...added, ...changed];
  const rows = new Map(snapshot ? [] : previous);
  for (const key of removed) rows.delete(key);
  for (const { key, row, place } of entries) {
    if (place === null) rows.set(key, parse(row));
    else rows.delete(key);
  }
  const ordered = [...rows];
  const placed = entries
    .filter(({ place }) => place !== null)
    .sort((a, b) => Number(a.place) - Number(b.place));
  for (const { key, row, place } of placed) ordered.splice(Number(place), 0, [key, parse(row)]);
  return new Map(ordered);
}
