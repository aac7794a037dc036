/** The messages of one conversation. */

import { recordAnswer } from "./answers.js";
import type { Connection } from "./connection.js";
import { ConflictError, OperationError } from "./core/errors.js";
import type { Json } from "./core/values.js";
import { applyEarlierKeys } from "./earlier_keys.js";
import {
  assignKeys,
  createOwnKey,
  findDiscarded,
  findMessageIds,
  hasOtherMetadata,
  isOneTurn,
  sharesAnswer,
} from "./event_keys.js";
import type { RecordedEvent } from "./event_keys.js";
import { withoutLargeData } from "./large_data.js";
import { readMessages, toEvent } from "./messages.js";
import type { Message, Messages } from "./messages.js";
import { operations } from "./operations.js";
import { ADD_OPTIONS, ANSWER_OPTIONS, refuseArguments } from "./options.js";
import { alignKeys } from "./resent_history.js";
import { parseContext, parseItem } from "./results.js";
import type { Added, Context, ContextJson, Item, PageJson } from "./results.js";
import { checkBoolean, isObject, toExpiry, toPayload } from "./variables.js";
import type { Lifetime } from "./variables.js";

export const PAGE_SIZE = 200;
/** Events in one request, and their size: what a server with the default limits accepts. */
const [BATCH_EVENTS, BATCH_BYTES] = [1000, 8_000_000];
/** The last events with which added messages are compared. */
const COMPARED_EVENTS = 999;
/** Further events that are read to see whether a conversation is still in its first turn, or has another answer. */
const TURN_EVENTS = 20;
/** With this reason, the server records a forgotten message again when it is added again. */
const WITHDRAWN = "withdrawn by the application";
const ALREADY_CONSOLIDATED =
  "`consolidate` has no effect on a message that was recorded without it; forget its memory instead";

export interface AddOptions {
  /** Values by which `where` finds the messages, and their memories and facts. */
  readonly metadata?: Readonly<Record<string, Json>> | undefined;
  /** When the messages, and what was derived from them, are hidden. */
  readonly expires?: Lifetime | undefined;
  /** If false, the messages are only kept in the transcript. A single message can say so too, for itself and its reply. */
  readonly consolidate?: boolean | undefined;
}

export interface RecapOptions {
  /** The text has at most so many. Default: 1,000. */
  readonly maxTokens?: number | undefined;
}

type KeysJson = Record<"first" | "last", { readonly nodes: readonly RecordedEvent[] }>;
type ReceiptJson = { readonly position: number } & Record<"ids" | "unchangedIds", readonly string[]>;

/** The messages that a user has exchanged under one key, in their order. `User.conversation` returns it. */
export class Conversation {
  constructor(
    private readonly connection: Connection,
    readonly key: string,
    private readonly userName: string | undefined,
  ) {}

  /** Records those of the `messages` that are new, without the system's. `User.add` has the details. */
  async add(messages: Messages, options: AddOptions = {}): Promise<Added> {
    this.connection.checkOptions("add", options, ADD_OPTIONS);
    const given = this.readMessages(messages, options);
    let spoken = given.filter(({ role }) => role !== "system");
    if (spoken.length === 0) return { ids: [], knownCount: 0, systemCount: given.length };
    const [firstKey, lastEvents] = await this.readKeys(spoken, options);
    const lastKeys = lastEvents.slice(-spoken.length).map(({ externalKey }) => externalKey);
    const count = spoken.length + TURN_EVENTS;
    spoken = await applyEarlierKeys(spoken, [firstKey, ...lastKeys], () => this.events(count));
    const messageIds = findMessageIds(spoken);
    const assigned = await assignKeys(spoken, firstKey, lastKeys);
    const keys = await alignKeys(spoken, assigned, lastEvents, options.metadata);
    const events = this.toEvents(spoken, options).map((event, index) => ({
      ...event,
      externalKey: keys[index],
      messageId: messageIds[index],
    }));
    const keptOut = keys.filter((_, index) => spoken[index]?.consolidate === false);
    if (lastEvents.some(({ consolidate, externalKey }) => consolidate && keptOut.includes(externalKey ?? "")))
      this.connection.warnOnce(ALREADY_CONSOLIDATED);
    // What the alignment leaves over may be erased, which the server can tell only from the whole history.
    const recorded = keys.join() === assigned.join() ? lastKeys : [];
    const ids = await this.record(events.filter(({ externalKey = "" }) => !recorded.includes(externalKey)));
    for (const id of await findDiscarded(spoken, keys, lastEvents)) await this.withdraw(id);
    return { ids, knownCount: spoken.length - ids.length, systemCount: given.length - spoken.length };
  }

  /** Records all of the `messages`, even if they repeat earlier ones, for an exact transcript. Returns their IDs. */
  async append(messages: Messages, options: AddOptions = {}): Promise<string[]> {
    this.connection.checkOptions("append", options, ADD_OPTIONS);
    const given = this.readMessages(messages, options);
    const hasUserName = given.map(({ role, author }) => role === "user" && !author && Boolean(this.userName));
    return this.record(
      this.toEvents(given, options).map((event, index) =>
        hasUserName[index] ? { ...event, externalKey: createOwnKey() } : event,
      ),
    );
  }

  /**
   * Says whether later messages of this conversation become memories. Unless that is `enabled`, they are only kept in the
   * transcript, through whichever interface they come. The server keeps this, also after `clear`.
   */
  async setConsolidation(enabled: boolean): Promise<void> {
    const input = {
      stream: { key: this.key },
      events: [],
      consolidateStream: checkBoolean(enabled, "`enabled`"),
    };
    await this.connection.execute(operations.recordEvents, { input });
  }

  /**
   * Says whether this conversation is fiction, with its earlier messages. If that is `enabled`, nothing is derived from
   * it, and only a context with its key as `conversation` quotes it. The server keeps this, also after `clear`.
   */
  async setFiction(enabled = true): Promise<void> {
    const input = { stream: { key: this.key }, events: [], fiction: checkBoolean(enabled, "`enabled`") };
    const receipt = await this.connection.execute<ReceiptJson>(operations.recordEvents, { input });
    this.connection.noteEvents(receipt.position);
  }

  /**
   * Returns what was asked, what was done with tools and what is open, for an agent that has lost its history. It
   * prefers what the `question` names, and is empty if the conversation is.
   */
  async recap(question = "", options: RecapOptions = {}): Promise<Context> {
    this.connection.checkOptions("recap", options, ["maxTokens"]);
    const variables = { conversation: this.key, question, maxTokens: options.maxTokens ?? 1000 };
    const result = await this.connection.read<ContextJson>(operations.recap, variables);
    return parseContext(result, (text, answerOptions = {}) => {
      this.connection.checkOptions("answered", answerOptions, ANSWER_OPTIONS);
      return recordAnswer(this.connection, { text, question, givenItems: result.givenItems }, answerOptions);
    });
  }

  /**
   * Returns all events, or as many as `last` from the end, the oldest first. A conversation that does not exist has
   * none.
   */
  async events(last = Infinity): Promise<Item[]> {
    let events: Item[] = [];
    for (let before: string | null = null; events.length < last;) {
      const variables: object = {
        stream: { key: this.key },
        last: Math.min(PAGE_SIZE, last - events.length),
        before,
      };
      const page = await unless(
        ["NOT_FOUND"],
        this.connection.execute<PageJson>(operations.events, variables),
      );
      events = page ? [...page.nodes.map(parseItem), ...events] : [];
      if (!page?.pageInfo.hasMore) break;
      before = page.pageInfo.cursor;
    }
    return events;
  }

  /** Returns all messages, or as many as `last` from the end, as they were added. */
  async messages(last?: number): Promise<Record<string, unknown>[]> {
    return (await this.events(last)).map(toMessage);
  }

  /**
   * Forgets the last message, with what was derived from it. Returns it, or null if there is none. It can be added again,
   * as in a retry.
   */
  async pop(): Promise<Record<string, unknown> | null> {
    refuseArguments("pop", arguments.length);
    for (;;) {
      const [event] = await this.events(1);
      if (!event) return null;
      if (await this.withdraw(event.id)) return toMessage(event);
    }
  }

  /** Forgets all messages, with what was derived from them. The key can then be used again. */
  async clear(): Promise<void> {
    refuseArguments("clear", arguments.length);
    await unless(["NOT_FOUND", "RETIRED"], this.forget({ kind: "Stream", key: this.key }));
  }

  private readMessages(messages: Messages, { consolidate = true }: AddOptions): Message[] {
    const given = readMessages(messages, (problem) => this.connection.warnOnce(problem));
    return checkBoolean(consolidate, "`consolidate`")
      ? given
      : given.map((each) => ({ ...each, consolidate }));
  }

  /**
   * Returns the external key of the first event, and the last events with their keys. There is no first key for one turn
   * after several: if that equals the first turn, it is said again. Nor is there one for another chat that begins alike,
   * as its `metadata` shows.
   */
  private async readKeys(
    messages: readonly Message[],
    { metadata }: AddOptions,
  ): Promise<[string | null, readonly RecordedEvent[]]> {
    const isTurn = messages.length > 1 && isOneTurn(messages);
    const count = Math.min(messages.length + (messages.length > 1 ? TURN_EVENTS : 0), COMPARED_EVENTS);
    const variables = { stream: { key: this.key }, last: count };
    const data = await unless(
      ["NOT_FOUND"],
      this.connection.query<KeysJson>(operations.eventKeys, variables),
    );
    const [firstKey, last] = [data?.first.nodes[0]?.externalKey ?? null, data?.last.nodes ?? []];
    const hasLaterTurn =
      firstKey !== last[0]?.externalKey || last.filter(({ role }) => role === "user").length > 1;
    const isOtherChat =
      data?.first.nodes.some((event) => hasOtherMetadata(event, metadata)) &&
      firstKey === last[0]?.externalKey &&
      !(await sharesAnswer(messages, last));
    return [(isTurn && hasLaterTurn) || isOtherChat ? null : firstKey, last];
  }

  /** Forgets an event, and returns whether nobody has been faster. */
  private async withdraw(id: string): Promise<boolean> {
    const receipt = await unless(["RETIRED"], this.forget({ id, reason: WITHDRAWN }));
    this.connection.noteEvents(); // The next read waits for the tasks and amounts that change back.
    return receipt !== null;
  }

  private forget(input: object): Promise<object> {
    return this.connection.execute(operations.forget, { input });
  }

  private toEvents(messages: readonly Message[], { metadata, expires }: AddOptions): object[] {
    const validTo = toExpiry(expires);
    return messages.map((message) => ({ ...toEvent(message, this.userName), metadata, validTo }));
  }

  /** Records events, and returns the IDs of those that are new. */
  private async record(events: readonly object[]): Promise<string[]> {
    const ids = [];
    for (const batch of splitBatches(events)) ids.push(...(await this.recordBatch(batch)));
    return ids;
  }

  private async recordBatch(events: readonly object[]): Promise<string[]> {
    try {
      const input = { stream: { key: this.key }, events };
      const receipt = await this.connection.execute<ReceiptJson>(operations.recordEvents, { input });
      this.connection.noteEvents(receipt.position);
      return [...new Set(receipt.ids)].filter((id) => !receipt.unchangedIds.includes(id));
    } catch (error) {
      if (error instanceof OperationError && error.code === "LIMIT_EXCEEDED")
        return this.record(withoutLargeData(events, error, (problem) => this.connection.warnOnce(problem)));
      // A key that is taken belongs to the same message in another form.
      const taken =
        error instanceof ConflictError
          ? error.problems.filter(({ code }) => code === "EXTERNAL_KEY_TAKEN")
          : [];
      const remaining = events.filter(
        (_, index) => !taken.some(({ place }) => place?.startsWith(`events[${index}]`)),
      );
      if (remaining.length === events.length) throw error;
      return this.record(remaining);
    }
  }
}

function toMessage({ payload, role, text }: Item): Record<string, unknown> {
  return isObject(payload) ? payload : { role: role ?? "user", content: text };
}

function* splitBatches(events: readonly object[]): Generator<object[]> {
  let [batch, batchSize] = [[] as object[], 0];
  for (const event of events) {
    const size = toPayload(event).length;
    if (batch.length === BATCH_EVENTS || (batch.length > 0 && batchSize + size > BATCH_BYTES)) {
      yield batch;
      [batch, batchSize] = [[], 0];
    }
    batch.push(event);
    batchSize += size;
  }
  if (batch.length > 0) yield batch;
}

/** Returns the result of a request, or null if it is refused with one of these codes. */
async function unless<T>(codes: readonly string[], request: Promise<T>): Promise<T | null> {
  try {
    return await request;
  } catch (error) {
    if (error instanceof OperationError && codes.includes(error.code)) return null;
    throw error;
  }
}
