/** What the client returns: items, hits, contexts and profiles. */

import type { AnswerOptions } from "./answers.js";
import { parseExpectedLine, parseLine, parseOmittedAlways } from "./context_lines.js";
import type {
  ContextLine,
  ContextLineJson,
  ExpectedLine,
  ExpectedLineJson,
  OmittedAlways,
  OmittedAlwaysJson,
} from "./context_lines.js";
import type { DateTime, Json } from "./core/values.js";
import { IS_USER_FIELD, OFF_RECORD_FIELD } from "./messages.js";
import { isObject } from "./variables.js";

/** One version of a memory, fact, event or any other item. */
export interface Item {
  readonly id: string;
  /** Such as Memory, Fact or Event. */
  readonly kind: string;
  readonly text: string;
  /** What stands for it in a list, in one line. For a node of your own, its `@name`, a usual name, or else a key. */
  readonly caption?: string;
  readonly version: number;
  /** From when it is true; for an event, when it happened. */
  readonly validFrom: DateTime;
  readonly validTo: DateTime | null;
  readonly recordedAt: DateTime;
  /** When this version was replaced or forgotten. */
  readonly retiredAt: DateTime | null;
  readonly key: string | null;
  readonly author: string | null;
  readonly role: string | null;
  readonly metadata: Readonly<Record<string, Json>>;
  /** Whether it is in every prompt; null if that was never set. */
  readonly pinned?: boolean | null;
  /** The value that was stored with it, or null. A text that is not JSON is returned as it is. */
  readonly payload: Json;
  /** All properties, by their names in MemQL, such as `predicate` of a fact. */
  readonly properties: Readonly<Record<string, Json>>;
  /** The key of an event's conversation. */
  readonly conversation: string | null;
  /** The events that it was derived from. Only `memories`, `facts` and `get` load them. */
  readonly sources: readonly Item[];
  /** Who wrote this version. Only `history` loads it, and the reason. */
  readonly actor: string | null;
  readonly reason: string | null;
  /** Its owner, if that is somebody who has shared it with this user. */
  readonly sharedBy: string | null;
  /** The later sentences that may have outdated a fact, the newest first. Only `facts` loads them. */
  readonly possiblyOutdatedBy?: readonly LaterSentence[];
}

/** A sentence that may have outdated an earlier fact. */
export interface LaterSentence {
  readonly text: string;
  readonly saidAt: DateTime;
  /** The link from the fact. Forget that relation if the fact is still true. */
  readonly relationId: string;
}

/** An item that a search has found. */
export interface Hit {
  readonly id: string;
  /** The passage that matches best; the whole text if it is short. */
  readonly text: string;
  /** Comparable only within one search. */
  readonly score: number;
  /** From 0 to 1, comparable between searches. */
  readonly relevance: number;
  readonly item: Item;
  /** The events that it was derived from. */
  readonly sources: readonly Item[];
  /** The facts that these events tell. One with `validTo` may be no longer true. */
  readonly facts: readonly Item[];
}

/** The few facts that say most about a user. As a string, it is its text. */
export interface Profile {
  /** Empty if nothing is known. */
  readonly text: string;
  /** The first has the number `[P1]` in the text. */
  readonly facts: readonly Item[];
  /** The current statements and notes that the text quotes. Only `profile` loads them. */
  readonly quoted: readonly Item[];
}

/** What a language model should know for its next answer. As a string, it is its text. */
export interface Context {
  /** Empty if nothing is known. */
  readonly text: string;
  /** An estimate, which is usually more than a language model counts. */
  readonly tokens: number;
  /** The first has the number `[1]` in the text. */
  readonly hits: readonly Hit[];
  readonly profile: Profile;
  /** Whether the text has a list or a sum, in lines such as `[S1]`. It may then have no hits. */
  readonly hasComputedLines: boolean;
  /** The numbered lines, each with why it is there. Only `explain` and `expected` load them. */
  readonly lines: readonly ContextLine[];
  /** What became of the `expected` items, in their order. */
  readonly expected: readonly ExpectedLine[];
  /** Number of hits for which there was no space. */
  readonly omittedCount: number;
  /** The documents, pins and nodes that should be in every context, and didn't fit into this one whole. */
  readonly omittedAlways: readonly OmittedAlways[];
  /** Notes of the server, such as why there are no hits. */
  readonly notices: readonly string[];
  /**
   * Records the `text` that the model has answered from this context, and returns the ID of the answer. Citations such
   * as `[2]` are read from the text. This adds no message.
   */
  answered(text: string, options?: AnswerOptions): Promise<string>;
}

/** What became of the messages that were passed to `add`. */
export interface Added {
  /** The IDs of the new events. */
  readonly ids: readonly string[];
  /** Messages that the conversation had already. */
  readonly knownCount: number;
  /** System messages. They are left out, since they may contain a context: what is forgotten would stay in them. */
  readonly systemCount: number;
}

/** One thing that a message has changed. */
export interface Change {
  /** What `undo` takes. */
  readonly id: string;
  readonly action: "added" | "pinned" | "changed" | "finished" | "ended" | "forgotten";
  /** The item's text, or the forgotten words, shortened. */
  readonly text: string;
  readonly item: Item;
  /** The ID of the message. */
  readonly eventId: string;
}

export interface Erased {
  readonly ids: readonly string[];
  /** Whether no file holds the content any more. If not, the server continues by itself. */
  readonly isPurged: boolean;
  /** The IDs of the messages from which the erased items came, at most 100. They stay until you `erase` them too. */
  readonly remainingSources: readonly string[];
  /**
   * The IDs of other items that stay although they may repeat what was erased: they have further sources, belong to
   * others, or were changed because of it, as by a merge of entities.
   */
  readonly retained: readonly string[];
  /** Says so if any items stay, or if fragments may stay in a file on the server's system. */
  readonly notice: string;
}

// The responses of the server

type Times = "validFrom" | "validTo" | "recordedAt" | "retiredAt";

export interface ItemJson extends Pick<Item, "id" | "kind" | "version" | "properties" | "caption" | Times> {
  readonly stream?: { readonly externalKey: string | null };
  readonly sharedBy?: string | null;
  readonly sources?: readonly ItemJson[];
  readonly possiblyOutdatedBy?: readonly LaterSentence[];
  readonly provenance?: Pick<Item, "actor" | "reason">;
}

export interface PageJson {
  readonly nodes: readonly ItemJson[];
  readonly pageInfo: {
    readonly hasMore: boolean;
    readonly cursor: string | null;
  };
}

export interface HitJson extends Pick<Hit, "score" | "relevance"> {
  readonly node: ItemJson;
  readonly passage: { readonly text: string } | null;
  readonly sources: readonly ItemJson[];
  readonly facts: readonly ItemJson[];
}

export interface ChangeJson extends Omit<Change, "action" | "item"> {
  readonly action: string;
  readonly item: ItemJson;
}

export interface ProfileJson {
  readonly text: string;
  readonly sections: readonly {
    readonly lines: readonly { readonly fact: ItemJson }[];
    readonly quotations?: readonly { readonly item: ItemJson }[];
  }[];
}

export interface ContextJson extends Omit<
  Context,
  "hits" | "profile" | "lines" | "expected" | "omittedAlways" | "answered" | "hasComputedLines"
> {
  readonly lines?: readonly ContextLineJson[];
  readonly expected?: readonly ExpectedLineJson[];
  readonly omittedAlways: readonly OmittedAlwaysJson[];
  readonly givenItems: readonly { readonly label: string | null }[];
  readonly hits: readonly HitJson[];
  readonly profile: ProfileJson | null;
}

export function parseItem({ stream, sources = [], provenance, ...item }: ItemJson): Item {
  const read = (name: string) => (typeof item.properties[name] === "string" ? item.properties[name] : null);
  return {
    ...item,
    text: read("text") || read("content") || read("title") || read("name") || "",
    key: read("external_key"),
    author: read("author"),
    role: read("role"),
    metadata: (item.properties["metadata"] ?? {}) as Item["metadata"],
    pinned: typeof item.properties["pinned"] === "boolean" ? item.properties["pinned"] : null,
    payload: parsePayload(read("payload"), item.kind),
    conversation: stream?.externalKey ?? null,
    sources: sources.map(parseItem),
    actor: provenance?.actor ?? null,
    reason: provenance?.reason ?? null,
    sharedBy: item.sharedBy ?? null,
  };
}

function parsePayload(text: string | null, kind: string): Json {
  try {
    const value: unknown = JSON.parse(text ?? "null");
    if (kind === "Event" && isObject(value))
      for (const name of [IS_USER_FIELD, OFF_RECORD_FIELD]) Reflect.deleteProperty(value, name);
    return value as Json;
  } catch {
    return text;
  }
}

export function parseHit({ score, relevance, node, passage, sources, facts }: HitJson): Hit {
  const item = parseItem(node);
  const text = passage?.text ?? item.text;
  return {
    id: item.id,
    text,
    score,
    relevance,
    item,
    sources: sources.map(parseItem),
    facts: facts.map(parseItem),
  };
}

export function parseChange({ action, item, ...change }: ChangeJson): Change {
  return { ...change, action: action.toLowerCase() as Change["action"], item: parseItem(item) };
}

export function parseProfile(profile: ProfileJson | null): Profile {
  const facts = profile?.sections.flatMap(({ lines }) => lines.map(({ fact }) => parseItem(fact))) ?? [];
  const quotations = profile?.sections.flatMap((section) => section.quotations ?? []) ?? [];
  const quoted = [...new Map(quotations.map(({ item }) => [item.id, parseItem(item)])).values()];
  return printAsText({ text: profile?.text ?? "", facts, quoted });
}

export function parseContext(
  {
    text,
    tokens,
    omittedCount,
    notices,
    hits,
    profile,
    givenItems,
    lines = [],
    expected = [],
    omittedAlways,
  }: ContextJson,
  answered: Context["answered"],
): Context {
  return printAsText({
    answered,
    text,
    tokens,
    omittedCount,
    omittedAlways: omittedAlways.map(parseOmittedAlways),
    notices,
    hits: hits.map(parseHit),
    hasComputedLines: givenItems.some(({ label }) => label?.startsWith("S")),
    lines: lines.map(parseLine),
    expected: expected.map(parseExpectedLine),
    profile: parseProfile(profile),
  });
}

function printAsText<T extends { readonly text: string }>(result: T): T {
  return Object.defineProperty(result, "toString", {
    value: () => result.text,
  });
}
