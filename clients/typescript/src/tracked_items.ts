/** A user's tasks, goals, amounts and threads, with the sentences that they come from. */

import type { DateTime } from "./core/values.js";

export type Status = "open" | "active" | "blocked" | "done" | "abandoned";

export interface WorkOptions {
  /** Only those with this status, or one of these; null for all. Default: the unfinished ones. */
  readonly status?: Status | readonly Status[] | null;
  /** Maximum number of results. Default: all. */
  readonly limit?: number;
}

export interface AmountOptions {
  /** Only those of this kind, such as `coffee`. */
  readonly tag?: string;
  /** The first day, such as `2026-06-01`. */
  readonly since?: string;
  /** The last day. */
  readonly until?: string;
  /** Maximum number of results. Default: all. */
  readonly limit?: number;
}

/** Words of a message, without secrets. */
export interface Sentence {
  readonly text: string;
  readonly saidAt: DateTime;
  readonly memoryId: string;
  /** Whether it is no source, but was said later and may have ended the task or goal. */
  readonly isDoubt: boolean;
}

interface Tracked {
  readonly id: string;
  /** What it comes from, in the order in which that was said. */
  readonly sentences: readonly Sentence[];
  /** Who said it, as in a group chat; null if that is known to be the user. */
  readonly speaker: string | null;
}

interface Work extends Tracked {
  readonly title: string;
  readonly status: Status;
  readonly dueAt: DateTime | null;
  /** Whether the server derived it from messages. */
  readonly isDerived: boolean;
}

/** A to-do or an appointment. */
export interface Task extends Work {
  /** `todo` or `appointment`, if it is derived. */
  readonly category: string | null;
  /** How it repeats, as a rule of RFC 5545 such as `FREQ=WEEKLY;BYDAY=TH`. */
  readonly recurrence: string | null;
  /** Whether the user has asked to be reminded of it. */
  readonly isReminder: boolean;
}

/** The `count` amounts for a goal in one period. Of readings, such as weights, `total` is the latest. */
export interface GoalPeriod {
  readonly firstDay: string;
  readonly lastDay: string;
  readonly total: number;
  readonly unit: string;
  readonly count: number;
}

/** What a user wants to achieve. */
export interface Goal extends Work {
  /** The sum that it aims at, in `unit` and in each `period`: a day, week, month or year, or else in all. */
  readonly target: number | null;
  readonly unit: string | null;
  readonly period: string | null;
  /** Whether the target is a limit, such as a budget. */
  readonly isMaximum: boolean | null;
  /** The latest eight, up to the user's last message, the oldest first. */
  readonly periods: readonly GoalPeriod[];
}

/** What a user spent or measured. `value`, `unit` and `day` are null only if somebody has removed them. */
export interface Amount extends Tracked {
  readonly value: number | null;
  /** The ISO code of a currency, `MONEY` if none was named, or a unit such as `km`. */
  readonly unit: string | null;
  /** Such as `2026-06-03`. */
  readonly day: string | null;
  /** What it was for, in the user's words. */
  readonly purpose: string | null;
  /** The general words for the purpose, the narrowest first. */
  readonly tags: readonly string[];
}

/** A matter that goes on over several conversations, such as a trip or a draft. */
export interface Thread extends Tracked {
  readonly title: string | null;
  /** Its present state, if a language model has written that. */
  readonly summary: string | null;
}

type SentenceJson = Omit<Sentence, "memoryId"> & { readonly memory: { readonly id: string } };
export type TrackedJson<T> = Omit<T, "sentences"> & { readonly sentences: readonly SentenceJson[] };
export type WorkJson<T> = Omit<TrackedJson<T>, "status"> & { readonly status: string };

export function parseSentences<Node extends { readonly sentences: readonly SentenceJson[] }>({
  sentences,
  ...node
}: Node): Omit<Node, "sentences"> & Pick<Tracked, "sentences"> {
  return {
    ...node,
    sentences: sentences.map(({ memory, ...sentence }) => ({ ...sentence, memoryId: memory.id })),
  };
}

export function parseWork<Node extends WorkJson<Work>>(
  node: Node,
): Omit<Node, "sentences"> & Pick<Work, "sentences" | "status"> {
  return { ...parseSentences(node), status: node.status.toLowerCase() as Status };
}

export function toStatusFilter({ status = ["open", "active", "blocked"] }: WorkOptions): object {
  return status === null ? {} : { status: { in: [status].flat().map((each) => each.toUpperCase()) } };
}

export function toAmountFilter({ tag, since, until }: AmountOptions): object {
  const [gte, lte] = [since, until].map((day) => day && `${day}T00:00:00Z`);
  return {
    category: { eq: "amount" },
    isDerived: true,
    tags: tag === undefined ? undefined : { has: tag },
    properties: gte || lte ? [{ name: "day", time: { gte, lte } }] : undefined,
  };
}
