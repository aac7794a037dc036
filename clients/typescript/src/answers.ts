/** Recorded answers, and the request that records one. */

import type { Connection } from "./connection.js";
import type { DateTime, Json } from "./core/values.js";
import { replaceSurrogates } from "./messages.js";
import { operations } from "./operations.js";
import { collectPages } from "./pages.js";
import type { Page } from "./pages.js";
import { parseItem } from "./results.js";
import type { Item, ItemJson } from "./results.js";

export type Feedback = "helpful" | "wrong";

/** What else is known about an answer. */
export interface AnswerOptions {
  /** The key of the conversation to which it belongs. */
  readonly conversation?: string | undefined;
  /** The agent that has answered. */
  readonly author?: string | undefined;
  /** Its language model. */
  readonly model?: string | undefined;
  /** Tokens of the prompt, for `analytics`. */
  readonly inputTokens?: number | undefined;
  /** Tokens of the reply, for `analytics`. */
  readonly outputTokens?: number | undefined;
  /** Values of your own, which are stored with it. */
  readonly metadata?: Readonly<Record<string, Json>> | undefined;
}

/** An item on which an answer relied, in the version that it was given. */
export interface AnswerSource {
  /** `2` for `[2]`. */
  readonly label: string | null;
  readonly item: Item;
  /** False if the answer cites nothing, and was only given the item. */
  readonly cited: boolean;
  /** What has happened to it since. */
  readonly change: "corrected" | "superseded" | "forgotten" | null;
}

/** The query that the language model of `ask` has written. */
export interface AnswerQuery {
  readonly text: string;
  /** How the answer cites its rows: `S1` for `[S1]`. */
  readonly label: string;
  /** As the model got them, by the names of the columns. Times are ISO 8601 texts. */
  readonly rows: readonly Readonly<Record<string, Json>>[];
  /** Whether there were more rows. */
  readonly truncated: boolean;
}

type QueryJson = Omit<AnswerQuery, "rows"> & { columns: string[]; rows: Json[][] };

function parseQuery({ text, label, columns, rows, truncated }: QueryJson): AnswerQuery {
  const toMap = (row: Json[]) => Object.fromEntries(columns.map((name, at) => [name, row[at] ?? null]));
  return { text, label, rows: rows.map(toMap), truncated };
}

/** What an agent has answered. */
export interface Answer {
  readonly id: string;
  readonly text: string;
  readonly question: string | null;
  readonly answeredAt: DateTime;
  readonly conversation: string | null;
  readonly feedback: Feedback | null;
  /** What it cites; all that it was given, if it cites nothing. */
  readonly sources: readonly AnswerSource[];
  /** Whether its `sources` were only given to it, so that it may or may not have used them. */
  readonly citesNothing: boolean;
  readonly isOutdated: boolean;
  /** The query from whose rows it was written, if there was one. */
  readonly query: AnswerQuery | null;
}

export interface AnswerListOptions {
  /** Only the answers of which a source has changed, or with false only the others. */
  readonly outdated?: boolean;
  /** Only the answers that relied on the item with this ID. */
  readonly reliedOn?: string;
  /** Maximum number of answers. Default: all. */
  readonly limit?: number;
}

/** Each answer comes with its sources. */
const ANSWER_PAGE_SIZE = 20;

export interface AnswerJson {
  readonly id: string;
  readonly content: string | null;
  readonly question: string | null;
  readonly validFrom: DateTime;
  readonly feedback: string | null;
  readonly outdated: boolean;
  readonly executedQuery: QueryJson | null;
  readonly stream: { readonly externalKey: string | null } | null;
  readonly givenItems: readonly {
    label: string | null;
    cited: boolean;
    item: ItemJson;
    change: string | null;
  }[];
}

export function parseAnswer({
  id,
  content,
  question,
  validFrom,
  feedback,
  outdated,
  executedQuery,
  stream,
  givenItems,
}: AnswerJson): Answer {
  const sources = givenItems.map(({ label, cited, item, change }) => ({
    label,
    cited,
    item: parseItem(item),
    change: (change?.toLowerCase() ?? null) as AnswerSource["change"],
  }));
  const query = executedQuery && parseQuery(executedQuery);
  return {
    id,
    text: content ?? "",
    question,
    answeredAt: validFrom,
    conversation: stream?.externalKey ?? null,
    feedback: (feedback?.toLowerCase() ?? null) as Feedback | null,
    sources,
    citesNothing: !query && !sources.some(({ cited }) => cited),
    isOutdated: outdated,
    query,
  };
}

/** Records an answer, and returns its ID. */
export async function recordAnswer(
  connection: Connection,
  answer: { text: string; question: string | undefined; givenItems: readonly object[] },
  { conversation, author, model, inputTokens, outputTokens, metadata }: AnswerOptions,
): Promise<string> {
  const input = {
    content: replaceSurrogates(answer.text),
    question: answer.question || undefined,
    givenItems: answer.givenItems,
    stream: conversation === undefined ? undefined : { key: conversation },
    author,
    model,
    inputTokens,
    outputTokens,
    metadata,
  };
  return (await connection.execute<{ ids: [string] }>(operations.recordAnswer, { input })).ids[0];
}

/** Returns the recorded answers, the newest first. */
export async function listAnswers(
  connection: Connection,
  { outdated, reliedOn, limit }: AnswerListOptions,
): Promise<Answer[]> {
  const readPage = (last: number, before: string | null) =>
    connection.execute<Page<AnswerJson>>(operations.answers, { outdated, reliedOn, last, before });
  const pages = await collectPages(readPage, ANSWER_PAGE_SIZE, limit);
  // The pages go back in time, but each begins with its oldest answer.
  return pages.flatMap((answers) => answers.map(parseAnswer).reverse());
}
