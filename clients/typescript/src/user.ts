/** The memory of one user. */

import { listAnswers, parseAnswer, recordAnswer } from "./answers.js";
import type { Answer, AnswerJson, AnswerListOptions, AnswerOptions, Feedback } from "./answers.js";
import { isOverload } from "./connection.js";
import type { Connection } from "./connection.js";
import { readContext, readLessons, readQuestion } from "./context.js";
import type { ContextOptions, LessonOptions, Question } from "./context.js";
import { Conversation, PAGE_SIZE } from "./conversation.js";
import type { AddOptions } from "./conversation.js";
import { ResponseTimeoutError } from "./core/errors.js";
import type { Operation, Variables } from "./core/protocol.js";
import { eraseSelection } from "./erasure.js";
import { parseGrant } from "./grants.js";
import type { Grant, GrantJson, ShareOptions } from "./grants.js";
import { readRecentTurns } from "./messages.js";
import type { Messages } from "./messages.js";
import { operations } from "./operations.js";
import { ANSWER_OPTIONS, ASK_OPTIONS, TURN_OPTIONS } from "./options.js";
import { collectPages } from "./pages.js";
import type { Page } from "./pages.js";
import { Queries, withNotices } from "./queries.js";
import { parseChange, parseHit, parseItem, parseProfile } from "./results.js";
import type {
  Added,
  Change,
  ChangeJson,
  Context,
  Erased,
  Hit,
  HitJson,
  Item,
  ItemJson,
  Profile,
} from "./results.js";
import { toReference } from "./selections.js";
import type { ListOptions, Reference, SearchOptions } from "./selections.js";
import { Tools } from "./tools.js";
import type { ToolOptions } from "./tools.js";
import { parseSentences, parseWork, toAmountFilter, toStatusFilter } from "./tracked_items.js";
import type {
  Amount,
  AmountOptions,
  Goal,
  Status,
  Task,
  Thread,
  TrackedJson,
  WorkJson,
  WorkOptions,
} from "./tracked_items.js";
import { isObject, toExpiry, toFilter, toParameters } from "./variables.js";

/** Each task, goal, amount or thread comes with its sentences. */
const TRACKED_PAGE_SIZE = 50;
const CONTEXT_TIMEOUT = 10_000;
const SOONEST_FIRST = [{ field: "DUE_AT" }, { field: "VALID_FROM" }];
const NEWEST_FIRST = [{ field: "RECORDED_AT", direction: "DESC" }];
const LATEST_DAY_FIRST = [
  { property: "day", direction: "DESC" },
  { field: "VALID_FROM", direction: "DESC" },
];

/** The memory of one user or agent. It shows their own items and the organization's, and changes only their own. */
export class User extends Queries {
  constructor(
    connection: Connection,
    readonly id: string,
    readonly name: string | undefined,
    readonly timeZone?: string,
  ) {
    super(connection.actingFor(id));
    this.connection.unsentTimeZone = timeZone;
  }

  /**
   * Records what was said. The server derives memories and facts from it, and the next read includes them.
   *
   * `messages` is a text, a message or a list of them, and `conversation` the key of their conversation. Pass all of
   * it, or its last messages: only what is new is recorded. Tool calls and their results are kept, but become no
   * memories. System messages are left out.
   */
  async add(
    messages: Messages,
    options: AddOptions & { readonly conversation?: string | undefined } = {},
  ): Promise<Added> {
    this.connection.checkOptions("add", options, TURN_OPTIONS);
    const { conversation, metadata, expires, consolidate } = options;
    return this.conversation(conversation).add(messages, { metadata, expires, consolidate });
  }

  /** Returns the conversation with this `key`. Its first message creates it. */
  conversation(key = "default"): Conversation {
    // eslint-disable-next-line prefer-rest-params -- JavaScript can pass what the signature lacks.
    if (isObject(arguments[1]))
      this.connection.warnOnce(
        "`conversation` ignores options; pass them to `add`, or call `setConsolidation`",
      );
    return new Conversation(this.connection, key, this.name);
  }

  /**
   * Corrects the memory, fact or statement `id`, and returns its new version. The earlier one stays in its `history`. `text`,
   * `metadata` and `expires` are replaced if given. `reason` goes to the audit log.
   */
  async update(
    id: string,
    text?: string,
    options: Omit<AddOptions, "consolidate"> & { readonly reason?: string } = {},
  ): Promise<Item> {
    this.connection.checkOptions("update", options, ["metadata", "expires", "reason"]);
    const { metadata, expires, reason } = options;
    return this.write(operations.correct, {
      id,
      set: { text, metadata },
      validTo: toExpiry(expires),
      reason,
    });
  }

  /**
   * Forgets an `item`, given by its ID or the key of a memory, with a `reason` for the audit log. No read finds it any
   * more; it stays in the history, and can be undone. A fact, a message or its memory takes along the assistant's
   * sentences that repeat it, and a fact its own sentence, unless `echoes` is false.
   * With `sentence`, a memory loses only the one that has these words, and its echoes.
   */
  async forget(
    item: Reference,
    options: { readonly reason?: string; readonly echoes?: boolean; readonly sentence?: string } = {},
  ): Promise<void> {
    this.connection.checkOptions("forget", options, ["reason", "echoes", "sentence"]);
    const input = { ...toReference(item), ...options };
    // This waits for the memories of what was just added.
    if (options.echoes ?? options.sentence ?? (typeof item === "string" && item.startsWith("fact_")))
      await this.memories({ limit: 1 });
    await this.connection.execute(operations.forget, { input });
  }

  /**
   * Erases the `items` with these IDs, or without an argument everything of this user, with their history and all that
   * was derived from them. This can't be undone.
   */
  async erase(...items: [] | [ids: string | readonly string[]]): Promise<Erased> {
    // An ID that is undefined by mistake must not erase everything.
    const selection = items.length === 0 ? { owner: this.id } : { ids: items.flat() };
    const erased = await eraseSelection(this.connection, selection);
    this.connection.unsentTimeZone = this.timeZone; // It may be erased too.
    return erased;
  }

  /**
   * Returns what a language model should know to answer a `question`: what always holds, and the sentences that matter.
   * An empty one gives the user's rules and latest decisions.
   */
  async context(question: Question, options: ContextOptions = {}): Promise<Context> {
    this.connection.checkOptions("context", options, TURN_OPTIONS);
    return readContext(this.connection, readQuestion(question, this.connection), options);
  }

  /**
   * Returns what got past the same error in this user's earlier calls of a `tool`. Usually the text is empty. `input`
   * and `result` are those of the call that has failed: texts, values of JSON or an `Error`. They aren't recorded.
   */
  async lessons(
    tool: string,
    input: unknown,
    result: unknown,
    options: LessonOptions = {},
  ): Promise<Context> {
    this.connection.checkOptions("lessons", options, ["maxTokens", "where"]);
    return readLessons(this.connection, { tool, input, result }, options);
  }

  /**
   * Returns the `context` for a `question`, or null with a warning if that takes more than `timeout` milliseconds or
   * the server is overloaded. By default, the server of a directory has no limit: its first requests load the models.
   *
   * @internal
   */
  async contextInTime(
    question: Question,
    options: ContextOptions,
    timeout?: number,
  ): Promise<Context | null> {
    timeout ??= this.connection.isLocal ? Infinity : CONTEXT_TIMEOUT;
    if (timeout === Infinity) return this.context(question, options);
    try {
      return await this.connection.limitTime(timeout, async (connection) => {
        const user = Object.assign(Object.create(User.prototype) as User, this, { connection });
        const context = await user.context(question, options);
        this.connection.unsentTimeZone = connection.unsentTimeZone;
        return context;
      });
    } catch (error) {
      if (!(error instanceof ResponseTimeoutError || isOverload(error))) throw error;
      this.connection.warn(`the turn goes on without a context: ${error.message}`);
      return null;
    }
  }

  /**
   * Returns the items that match `text`, a question or keywords, the best first. `notices` say why there may be none.
   */
  async search(text: string, options: SearchOptions = {}): Promise<Hit[] & { notices: string[] }> {
    const { where, limit = 10, ...fields } = options;
    const variables = {
      input: { ...fields, text, where: where && toFilter(where) },
      first: limit,
    };
    const result = await this.connection.readFiltered<{
      edges: HitJson[];
      notices: string[];
    }>(operations.search, variables);
    return withNotices(result.edges.map(parseHit), result.notices);
  }

  /** Returns the few facts that say most about the user: who they are, their constraints and instructions. */
  async profile(): Promise<Profile> {
    return parseProfile(await this.connection.read(operations.profile, {}));
  }

  /** Returns the current memories, with their sources. */
  async memories(options: ListOptions = {}): Promise<Item[]> {
    this.connection.checkOptions("memories", options, ["where", "limit", "newestFirst"]);
    return this.list(operations.memories, options);
  }

  /** Returns the facts that are true now, with their sources. */
  async facts(options: ListOptions = {}): Promise<Item[]> {
    this.connection.checkOptions("facts", options, ["where", "limit", "newestFirst"]);
    return this.list(operations.facts, options);
  }

  /** Returns what the user has said about themselves and still holds, in their own words, where that makes no clear fact. */
  async statements(options: ListOptions = {}): Promise<Item[]> {
    this.connection.checkOptions("statements", options, ["where", "limit", "newestFirst"]);
    const { where, limit, newestFirst } = options;
    const own = { ...(where && toFilter(where)), category: { eq: "statement" }, isDerived: true };
    return (
      await this.listOwn<ItemJson>(operations.statements, own, newestFirst ? NEWEST_FIRST : [], limit)
    ).map(parseItem);
  }

  /**
   * Waits until some messages are consolidated, and returns up to `limit` things that they have changed, by default 100.
   * `added` is the result of `add`, or its IDs.
   */
  async changes(
    added: Added | string | readonly string[],
    options: { readonly limit?: number } = {},
  ): Promise<Change[] & { totalCount: number }> {
    this.connection.checkOptions("changes", options, ["limit"]);
    const events = typeof added === "object" && "ids" in added ? added.ids : [added].flat();
    const variables = { events, first: options.limit ?? 100 };
    const page = await this.connection.execute<{ nodes: ChangeJson[]; totalCount: number }>(
      operations.changes,
      variables,
    );
    return Object.assign(page.nodes.map(parseChange), { totalCount: page.totalCount });
  }

  /** Takes back a `change`, or the one with this ID. Returns false if it was undone or overwritten before. */
  async undo(change: Change | string): Promise<boolean> {
    const input = { id: typeof change === "string" ? change : change.id };
    const result = await this.connection.execute<{ position: number; undone: boolean }>(
      operations.undoChange,
      { input },
    );
    // The next read waits for the statements and tasks that follow from it.
    this.connection.noteEvents(result.position);
    return result.undone;
  }

  /** Returns the user's conversations. */
  async conversations(options: Omit<ListOptions, "where"> = {}): Promise<Conversation[]> {
    this.connection.checkOptions("conversations", options, ["limit", "newestFirst"]);
    const streams = await this.list(operations.streams, {
      ...options,
      where: { owner: this.id },
    });
    return streams.map(({ key, text }) => this.conversation(key ?? text));
  }

  /**
   * Returns the current version of an `item`, given by its ID or the key of a memory; null if there is none, or it was
   * forgotten.
   */
  async get(item: Reference): Promise<Item | null> {
    const node = await this.connection.execute<ItemJson | null>(operations.item, toReference(item));
    return node && !node.retiredAt ? parseItem(node) : null;
  }

  /** Returns all versions of the item `id`, the oldest first, with who wrote each and why; none if there is no item. */
  async history(id: string): Promise<Item[]> {
    const node = await this.connection.execute<{ history?: ItemJson[] } | null>(operations.history, { id });
    return node?.history?.map(parseItem) ?? [];
  }

  /**
   * Returns tools with which a language model uses this user's memory, and nobody else's: `search`, `remember`, `forget`,
   * `tasks`, and a `query` that only reads. `describe_types` accompanies `query`, and `pin` is offered only if `names` has it.
   * `await user.tools().load()` adds the fields with `@tool` in the tenant's types.
   */
  tools(options: ToolOptions = {}): Tools {
    this.connection.checkOptions("tools", options, ["names", "prefix", "metadata", "where"]);
    return new Tools(this.connection, options);
  }

  /** Returns the user's to-dos and appointments, the soonest due first. By default they are the unfinished ones. */
  async tasks(options: WorkOptions = {}): Promise<Task[]> {
    this.connection.checkOptions("tasks", options, ["status", "limit"]);
    const where = toStatusFilter(options);
    const nodes = await this.listOwn<WorkJson<Task>>(operations.tasks, where, SOONEST_FIRST, options.limit);
    return nodes.map(parseWork);
  }

  /** Marks the task `id` as done, with a `reason` for the audit log, and returns it. Messages don't change that. */
  async finishTask(id: string, options: { readonly reason?: string } = {}): Promise<Task> {
    this.connection.checkOptions("finishTask", options, ["reason"]);
    return this.setTaskStatus(id, "done", options.reason);
  }

  /** Marks the task `id` as open again, with a `reason` for the audit log, and returns it. */
  async reopenTask(id: string, options: { readonly reason?: string } = {}): Promise<Task> {
    this.connection.checkOptions("reopenTask", options, ["reason"]);
    return this.setTaskStatus(id, "open", options.reason);
  }

  /** Returns the user's goals, each with the sums of its latest periods. Options and order are those of `tasks`. */
  async goals(options: WorkOptions = {}): Promise<Goal[]> {
    this.connection.checkOptions("goals", options, ["status", "limit"]);
    const where = toStatusFilter(options);
    const nodes = await this.listOwn<WorkJson<Goal>>(operations.goals, where, SOONEST_FIRST, options.limit);
    return nodes.map(parseWork);
  }

  /** Returns what the user said that they spent or measured, the latest day first. */
  async amounts(options: AmountOptions = {}): Promise<Amount[]> {
    this.connection.checkOptions("amounts", options, ["tag", "since", "until", "limit"]);
    const where = toAmountFilter(options);
    const nodes = await this.listOwn<TrackedJson<Amount>>(
      operations.amounts,
      where,
      LATEST_DAY_FIRST,
      options.limit,
    );
    return nodes.map(parseSentences);
  }

  /** Returns the matters that went on over several conversations, the last changed first. */
  async threads(options: Pick<WorkOptions, "limit"> = {}): Promise<Thread[]> {
    this.connection.checkOptions("threads", options, ["limit"]);
    const where = { category: { eq: "thread" }, isDerived: true };
    const nodes = await this.listOwn<TrackedJson<Thread>>(
      operations.threads,
      where,
      NEWEST_FIRST,
      options.limit,
    );
    return nodes.map(parseSentences);
  }

  /**
   * Lets the server's language model answer a `question` from the user's context, and records the answer under the key
   * `conversation`.
   */
  async ask(
    question: Question,
    options: Omit<ContextOptions, "now" | "explain" | "expected" | "arbitrate"> & {
      readonly conversation?: string;
    } = {},
  ): Promise<Answer> {
    this.connection.checkOptions("ask", options, [...ASK_OPTIONS, "conversation"]);
    question = readQuestion(question, this.connection);
    const { conversation, where, maxTokens = 1000, profile, weights } = options;
    const stream = conversation === undefined ? undefined : { key: conversation };
    const input = {
      question,
      stream,
      recentTurns: readRecentTurns(options.recentTurns, question),
      where: where && toFilter(where),
      maxTokens,
      profile,
      weights,
    };
    return parseAnswer(
      (
        await this.connection.execute<{ answer: AnswerJson }>(operations.ask, {
          input,
        })
      ).answer,
    );
  }

  /**
   * Records the answer `text` to a `question` from a prompt of your own, in which the first of `sources` is `[1]`, and
   * returns its ID.
   */
  async recordAnswer(
    text: string,
    sources: readonly Item[],
    options: AnswerOptions & { readonly question?: string } = {},
  ): Promise<string> {
    this.connection.checkOptions("recordAnswer", options, [...ANSWER_OPTIONS, "question"]);
    const givenItems = sources.map(({ id, version }, index) => ({
      id,
      version,
      label: String(index + 1),
    }));
    return recordAnswer(this.connection, { text, question: options.question, givenItems }, options);
  }

  /**
   * Gives `feedback` on the answer `id`, with a `reason` for the audit log; null takes that back. It counts for what
   * the answer cites.
   */
  async rate(
    id: string,
    feedback: Feedback | null,
    options: { readonly reason?: string } = {},
  ): Promise<void> {
    this.connection.checkOptions("rate", options, ["reason"]);
    await this.connection.execute(operations.rateAnswer, {
      input: { id, feedback: feedback?.toUpperCase(), reason: options.reason },
    });
  }

  /** Returns the recorded answers, the newest first. */
  async answers(options: AnswerListOptions = {}): Promise<Answer[]> {
    this.connection.checkOptions("answers", options, ["outdated", "reliedOn", "limit"]);
    await this.memories({ limit: 1 }); // What was just added may outdate an answer, once it has its memories.
    return listAnswers(this.connection, options);
  }

  /** Lets another user, an agent or the organization read some memories and facts of this user, once they `accept`. */
  async share({ conversation, ids, sources, expires, ...options }: ShareOptions): Promise<Grant> {
    await this.memories({ limit: 1 }); // This waits for the memories of what was just added.
    const stream = conversation === undefined ? undefined : { key: conversation };
    const input = {
      ...options,
      stream,
      itemIds: ids,
      parameters: options.parameters && toParameters(options.parameters),
      includeSources: sources,
      validTo: toExpiry(expires),
    };
    return parseGrant(
      (await this.connection.execute<{ grant: GrantJson }>(operations.createGrant, { input })).grant,
    );
  }

  /** Ends the grant `id` of this user, or declines one to them. With `block`, it also blocks its owner. */
  async revoke(id: string, options: { readonly block?: boolean } = {}): Promise<void> {
    this.connection.checkOptions("revoke", options, ["block"]);
    const { block } = options;
    await this.connection.execute(operations.revokeGrant, { input: { id, block } });
  }

  /** Accepts the grant `id`, which is `pending`. */
  async accept(id: string): Promise<void> {
    await this.connection.execute(operations.acceptGrant, { input: { id } });
  }

  /** Returns the grants in force or pending: those that the user has `received`, or else made, by default both. */
  async grants(options: { readonly received?: boolean } = {}): Promise<Grant[]> {
    this.connection.checkOptions("grants", options, ["received"]);
    const { received } = options;
    return (await this.readPages<GrantJson>(operations.grants, { received })).map(parseGrant);
  }

  /** Hides all grants of the user or agent `sharer` from this user, also later ones. The sharer isn't told. */
  async block(sharer: string): Promise<void> {
    await this.connection.execute(operations.blockSharer, { input: { sharer } });
  }

  /** Lets the grants of a `sharer` apply again. It fails with `NOT_FOUND` if that isn't blocked. */
  async unblock(sharer: string): Promise<void> {
    await this.connection.execute(operations.unblockSharer, { input: { sharer } });
  }

  /** Returns the sharers that this user has blocked. */
  async blocked(): Promise<string[]> {
    const blocks = await this.readPages<{ blockedOwner: string }>(operations.blockedSharers, {});
    return blocks.map((block) => block.blockedOwner);
  }

  private async list(operation: Operation, { where, limit, newestFirst }: ListOptions): Promise<Item[]> {
    const variables = { where: where && toFilter(where), orderBy: newestFirst ? NEWEST_FIRST : undefined };
    return (await this.readNodes<ItemJson>(operation, variables, PAGE_SIZE, limit)).map(parseItem);
  }

  private listOwn<Node>(
    operation: Operation,
    where: object,
    orderBy: object,
    limit?: number,
  ): Promise<Node[]> {
    const variables = { where: { ...where, owner: { eq: this.id } }, orderBy };
    return this.readNodes(operation, variables, TRACKED_PAGE_SIZE, limit);
  }

  private async setTaskStatus(id: string, status: Status, reason?: string): Promise<Task> {
    if (!id.startsWith("task_")) throw new TypeError(`${id} is not the ID of a task`);
    const input = { id, set: { status }, reason };
    const { item } = await this.connection.execute<{ item: WorkJson<Task> }>(operations.correctTask, {
      input,
    });
    if (item.recurrence) this.connection.noteEvents(); // The next read waits for its next occurrence.
    return parseWork(item);
  }

  private async readNodes<Node>(
    operation: Operation,
    variables: Variables,
    pageSize: number,
    limit?: number,
  ): Promise<Node[]> {
    const readPage = (first: number, after: string | null) =>
      this.connection.readFiltered<Page<Node>>(operation, { ...variables, first, after });
    return (await collectPages(readPage, pageSize, limit)).flat();
  }
}
