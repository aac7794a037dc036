/** The options that select and rank a user's items. */

import type { Embedding } from "./queries.js";
import type { Where } from "./variables.js";

/** How much these count in a search, beside its words and meaning. Default: 0. */
export type Weights = Readonly<Partial<Record<"importance" | "recency" | "use" | "hop", number>>>;

export interface SearchOptions {
  /** Conditions that must all hold, such as `{ "metadata.project": "kiln" }`. */
  readonly where?: Where;
  /** Maximum number of hits. Default: 10. */
  readonly limit?: number;
  /** The kinds of items to search. Default: Memory, Insight, Goal and Task, without what the server derives. */
  readonly kinds?: readonly string[];
  /** Hits with a lower relevance, from 0 to 1, are dropped. 0 keeps all. */
  readonly minRelevance?: number;
  /** Whether the server's language model leaves out what others replace or repeat. `notices` say what, or that it failed. */
  readonly arbitrate?: boolean | undefined;
  /** How much importance, recency and use count, such as `{ recency: 1 }`. Default: not at all, and the second hop 1. */
  readonly weights?: Weights;
  /** IDs of items. What is connected with them ranks higher. */
  readonly near?: readonly string[];
  /** A vector of your own, in place of that of the text. */
  readonly embedding?: Embedding;
}

export interface ListOptions {
  /** Conditions that must all hold, such as `{ "metadata.project": "kiln" }`. */
  readonly where?: Where;
  /** Maximum number of results. Default: all. */
  readonly limit?: number;
  /** Whether to begin with the newest. Default: in the order in which they were recorded. */
  readonly newestFirst?: boolean;
}

/** The ID of an item, or the key of a memory. */
export type Reference = string | { readonly key: string };

export function toReference(item: Reference): object {
  return typeof item === "string" ? { id: item } : { kind: "Memory", key: item.key };
}
