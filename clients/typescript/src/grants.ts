/** Grants: what a user shares, and what others share with them. */

import type { DateTime, Json } from "./core/values.js";
import type { Lifetime } from "./variables.js";

/** What to share, and with whom. `conversation`, `labels` and `kinds` also select later items. */
export interface ShareOptions {
  /** A user or an agent. */
  readonly recipient?: string;
  /** Share with everybody instead. */
  readonly organization?: boolean;
  /** Shares what comes from the conversation with this key. */
  readonly conversation?: string;
  /** Shares what has one of these labels. */
  readonly labels?: readonly string[];
  /** `Memory`, `Fact` or both. */
  readonly kinds?: readonly string[];
  /** Shares these memories and facts. */
  readonly ids?: readonly string[];
  /** A MemQL query that returns items. It runs once, now. */
  readonly query?: string;
  /** The values of the `$names` in `query`. */
  readonly parameters?: Readonly<Record<string, Json>>;
  /** Whether the recipient also sees the messages from which the items come. */
  readonly sources?: boolean;
  /** When the grant ends. Default: when it is revoked. */
  readonly expires?: Lifetime;
  /** What it is for. The recipient sees it. */
  readonly name?: string;
}

/** Lets somebody read some memories and facts of its owner. */
export interface Grant {
  readonly id: string;
  readonly owner: string;
  /** Null for the whole organization. */
  readonly recipient: string | null;
  readonly name: string | null;
  /** Memories and facts that it shares now. */
  readonly itemCount: number;
  readonly expiresAt: DateTime | null;
  readonly includesSources: boolean;
  /** Whether it shares nothing with this user until they accept it. */
  readonly pending: boolean;
}

export interface GrantJson extends Omit<Grant, "itemCount"> {
  readonly sharedItems: { readonly totalCount: number };
}

export function parseGrant({
  id,
  owner,
  recipient,
  name,
  expiresAt,
  includesSources,
  pending,
  sharedItems,
}: GrantJson): Grant {
  return {
    id,
    owner,
    recipient,
    name,
    itemCount: sharedItems.totalCount,
    expiresAt,
    includesSources,
    pending,
  };
}
