/** A tenant of a server: where a program begins. */

import { Connection } from "./connection.js";
import type { ConnectionOptions } from "./connection.js";
import { eraseSelection } from "./erasure.js";
import { operations } from "./operations.js";
import { CONNECTION_OPTIONS } from "./options.js";
import { Queries } from "./queries.js";
import { parseItem } from "./results.js";
import type { Erased, Item, ItemJson } from "./results.js";
import type { RetentionPreview, RetentionRule, RetentionTemplate } from "./retention.js";
import { Team, toUserId } from "./team.js";
import type { UserId } from "./team.js";
import { Tools } from "./tools.js";
import type { ToolOptions } from "./tools.js";
import { User } from "./user.js";

/** With `read`, the calls of tools become items, and may reach prompts, apart from those of the `unreadTools`. */
export interface CallSettings {
  readonly read: boolean;
  readonly unreadTools: readonly string[];
}

export interface ConnectOptions extends Omit<ConnectionOptions, "token"> {
  /** An API key or a token, or a function that returns one. Default: the variable MEMQL_KEY. */
  readonly key?: ConnectionOptions["token"];
}

/** A data directory that was opened, and the address of its server. */
interface Directory {
  readonly path: string;
  url(): string;
  close(): Promise<void>;
}

/** Uses the server at `url`, or the nodes of a cluster, separated by commas. Nothing is sent yet. */
export function connect(url: string, { key, ...options }: ConnectOptions = {}): Database {
  const token = key ?? (globalThis.process?.env?.["MEMQL_KEY"]?.trim() || undefined);
  const connection = new Connection(url, { ...options, token });
  connection.checkOptions("connect", options, ["key", "fetch", ...CONNECTION_OPTIONS]);
  return new Database(connection);
}

/** One tenant of a server, with the rights of a key. */
export class Database extends Queries {
  constructor(
    connection: Connection,
    private readonly directory?: Directory,
  ) {
    super(connection);
  }

  /**
   * Returns the memory of a user or an agent, who needs no registration. `name` is what facts call them: "Ann is
   * allergic to peanuts" instead of "The user is …". It may change: the `id` decides who they are, and `42` is the same
   * as `"42"`. This sends no request.
   *
   * `timeZone`, such as "Europe/Lisbon", is where their days begin: for "yesterday", due dates and sums. The server
   * stores it with the first call that depends on it, and uses it for all clients until another one is given.
   */
  user(
    id: string | number | bigint,
    options: { readonly name?: string; readonly timeZone?: string } = {},
  ): User {
    this.connection.checkOptions("user", options, ["name", "timeZone"]);
    return new User(this.connection, toUserId(id), options.name, options.timeZone);
  }

  /** Returns the team with this `name`, which needs no registration. This sends no request. */
  team(name: string): Team {
    return new Team(this.connection, name);
  }

  /**
   * Returns tools with the rights of this key, for a step that belongs to no user, such as finding a customer:
   * `await db.tools({ names: ["findGuest"] }).load()`. It needs `names`, so that no model gets every tool of the staff.
   */
  tools(options: ToolOptions = {}): Tools {
    this.connection.checkOptions("tools", options, ["names", "prefix", "metadata", "where"]);
    if (!options.names)
      throw new TypeError("`db.tools` needs `names`, since its tools have the rights of your key");
    return new Tools(this.connection, options);
  }

  /**
   * Erases everything of the user with this `id`, also the nodes that they may not delete themselves, and takes them
   * out of their teams. This needs an administrator's key, and can't be undone.
   */
  async eraseUser(id: UserId): Promise<Erased> {
    return eraseSelection(this.connection, { owner: toUserId(id) });
  }

  /**
   * Returns this database for one journal of a partitioned tenant: the `partition` with a number, "home", or that in
   * which a user lives. With "each", `query` returns the rows of every journal. The rights stay those of the key, and a
   * tenant without partitions ignores it.
   */
  inPartition(partition: number | "home" | "each" | { readonly user: string | number | bigint }): Database {
    const journal =
      typeof partition === "object" ? `user:${this.user(partition.user).id}` : String(partition);
    // `fetch` removes spaces at the ends, which could give another user's partition.
    if (journal !== journal.trim()) throw new TypeError("the ID of a user must not end with whitespace");
    return new Database(this.connection.inPartition(journal), this.directory);
  }

  /** Returns whether the tenant reads the calls of tools, and which tools it leaves out. */
  async callSettings(): Promise<CallSettings> {
    const catalog = await this.connection.execute<{ settings: CallSettings }>(operations.callSettings, {});
    return catalog.settings;
  }

  /**
   * Changes the `settings` that you give: whether to `read` the calls of tools in new messages, and the list of
   * `unreadTools`, which are left out. It needs an administrator.
   */
  async setCallSettings(settings: Partial<CallSettings>): Promise<void> {
    this.connection.checkOptions("setCallSettings", settings, ["read", "unreadTools"]);
    const input = { readCalls: settings.read, unreadTools: settings.unreadTools };
    await this.connection.execute(operations.configureTenant, { input });
  }

  /** Returns the ready retention rules, such as those for old chats or unused memories. */
  retentionTemplates(): Promise<RetentionTemplate[]> {
    return this.connection.execute(operations.retentionTemplates, {});
  }

  /** Returns what a `rule` would forget now, with the first `limit` items. Nothing is added or forgotten. */
  async previewRetention(
    rule: RetentionRule,
    options: { readonly limit?: number } = {},
  ): Promise<RetentionPreview> {
    this.connection.checkOptions("previewRetention", options, ["limit"]);
    const { limit = 10 } = options;
    // JSON would have null in their place, which means the default.
    if (Object.values(rule).some((value) => typeof value === "number" && !Number.isFinite(value))) {
      throw new TypeError("`days` and `threshold` are finite numbers");
    }
    type Result = Omit<RetentionPreview, "items" | "allOwners"> & { items: ItemJson[] };
    const result = await this.connection.execute<Result>(operations.retentionPreview, { rule, first: limit });
    return { ...result, allOwners: rule.allOwners ?? false, items: result.items.map(parseItem) };
  }

  /**
   * Adds the rule of a preview, under a `name` for people: from now on, the server forgets what it returns, by default
   * once an hour. With `eraseAfterDays`, it erases the items for good that many days later.
   */
  async addRetentionRule(
    name: string,
    { query, allOwners }: RetentionPreview,
    eraseAfterDays?: number,
  ): Promise<Item> {
    const properties = { name, query, all_owners: allOwners, erase_after_days: eraseAfterDays };
    const input = { kind: "RetentionRule", properties };
    const { item } = await this.connection.execute<{ item: ItemJson }>(operations.rememberItem, { input });
    return parseItem(item);
  }

  /** The address of the server, and of its web console. */
  get url(): string {
    return this.directory?.url() ?? this.connection.url;
  }

  /** The data directory, if it was opened. */
  get path(): string | null {
    return this.directory?.path ?? null;
  }

  /** Stops using an opened directory. If this was the last user of a server that was started for it, waits for its end. */
  async close(): Promise<void> {
    await this.directory?.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
