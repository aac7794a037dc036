/** Ready retention rules, and what a rule would forget. */

import type { Item } from "./results.js";

/** A ready rule. `query` is what it runs with the defaults of its parameters. */
export interface RetentionTemplate {
  readonly name: string;
  readonly description: string;
  readonly parameters: readonly { readonly name: "days" | "threshold"; readonly default: number }[];
  readonly query: string;
}

/**
 * The ready rule `template`, or a MemQL `query` that returns the items to forget. A ready rule takes the minimum age in
 * `days`, and the `threshold` of importance or activation below which it forgets.
 */
export type RetentionRule = (
  | { readonly template: string; readonly days?: number; readonly threshold?: number }
  | { readonly query: string }
) & {
  /** Without this, which needs an administrator, a rule leaves the private items of users alone. */
  readonly allOwners?: boolean;
};

/** What a rule would forget now. `addRetentionRule` adds that rule. */
export interface RetentionPreview {
  /** The MemQL query of the rule. */
  readonly query: string;
  /** Whether the rule applies to the private items of all users. */
  readonly allOwners: boolean;
  /** Without what was derived from these items alone, such as their facts, which is forgotten with them. */
  readonly count: number;
  /** False if there may be more, because a limit of queries has stopped this one. */
  readonly isCountExact: boolean;
  /** The further items that are forgotten with them. Null if they are very many, or you are no administrator. */
  readonly derivedCount?: number | null;
  /** The first ones. */
  readonly items: readonly Item[];
}
