/** The figures of `analytics`, and the operation that reads them. */

import type { Connection } from "./connection.js";
import type { Operation } from "./core/protocol.js";
import type { DateTime } from "./core/values.js";

export type Interval = "hour" | "day" | "week" | "month";

export interface AnalyticsOptions {
  /** Default: the first day on which something happened. */
  readonly from?: Date;
  /** Not part of the period. Default: the end of today. */
  readonly to?: Date;
  /** Default: the shortest of which the period has at most 100. */
  readonly interval?: Interval;
  /** Seconds by which days are ahead of UTC. Default: the present offset of this machine. */
  readonly utcOffset?: number;
  /** Whether items count when they happened, as by default, or when they were recorded. */
  readonly by?: "validFrom" | "recordedAt";
  /** Maximum length of each ranking. Default: 10. */
  readonly limit?: number;
}

const COUNTS = [
  "events",
  "memories",
  "facts",
  "searches",
  "emptySearches",
  "answers",
  "helpfulAnswers",
  "wrongAnswers",
  "modelCalls",
  "inputTokens",
  "outputTokens",
] as const;

/** What happened in a period, or in one of its intervals. `emptySearches` are those that found nothing. */
export type ActivityCounts = { readonly start: DateTime } & Readonly<Record<(typeof COUNTS)[number], number>>;

/** A user or an agent, with their items and searches in the period. */
export type ActiveUser = { readonly principal: string } & Readonly<
  Record<"events" | "memories" | "facts" | "answers" | "searches", number>
>;

export interface UsedMemory {
  readonly id: string;
  readonly text: string;
  readonly usage: { readonly searchCount: number; readonly citeCount: number };
}

/** Figures for the period from `from` until before `to`. Each ranking begins with the highest count. */
export interface Analytics {
  readonly from: DateTime;
  readonly to: DateTime;
  readonly interval: Interval;
  readonly totals: ActivityCounts;
  readonly series: readonly ActivityCounts[];
  readonly conversations: readonly {
    readonly stream: { readonly id: string; readonly key: string | null; readonly name: string | null };
    readonly events: number;
  }[];
  readonly authors: readonly { readonly author: string; readonly events: number }[];
  readonly users: readonly ActiveUser[];
  /** The use of the current memories, whatever the period. `neverUsed` has the oldest ones. */
  readonly memoryUse: {
    readonly memories: number;
    readonly neverUsedCount: number;
    readonly mostUsed: readonly UsedMemory[];
    readonly neverUsed: readonly UsedMemory[];
  };
  /** How many of the current memories have a vector of the server's `model`, and of each model. */
  readonly embeddings: {
    readonly memories: number;
    readonly model: string | null;
    readonly embedded: number;
    readonly models: readonly { readonly model: string; readonly memories: number }[];
  };
}

const MEMORY = "id text usage { searchCount citeCount }";
const OPERATION: Operation = {
  name: "Analytics",
  isRepeatable: true,
  text: `query Analytics($from: DateTime, $to: DateTime, $interval: AnalyticsInterval, $utcOffset: Int!,
    $by: AnalyticsTime!, $first: Int!, $waitForMemories: Boolean! = false) {
    result: analytics(from: $from, to: $to, interval: $interval, utcOffset: $utcOffset, by: $by, first: $first,
      waitForMemories: $waitForMemories) {
      from to interval totals { start ${COUNTS.join(" ")} } series { start ${COUNTS.join(" ")} }
      conversations: streams { stream { id key: externalKey name } events } authors { author events }
      users { principal events memories facts answers searches }
      memoryUse { memories neverUsedCount mostUsed { ${MEMORY} } neverUsed { ${MEMORY} } }
      embeddings { memories model embedded models { model memories } }
    }
  }`,
};

export async function readAnalytics(connection: Connection, options: AnalyticsOptions): Promise<Analytics> {
  const { from, to, interval, by = "validFrom", limit = 10 } = options;
  const result = await connection.read<Analytics>(OPERATION, {
    from: from?.toISOString(),
    to: to?.toISOString(),
    interval: interval?.toUpperCase(),
    utcOffset: options.utcOffset ?? -60 * new Date().getTimezoneOffset(),
    by: by.replace(/[A-Z]/g, "_$&").toUpperCase(),
    first: limit,
  });
  return { ...result, interval: result.interval.toLowerCase() as Interval };
}
