/** Asks for the text of a prompt: the context of a question, or the lessons for a failed call. */

import { recordAnswer } from "./answers.js";
import type { Connection } from "./connection.js";
import { describeFailure } from "./failed_calls.js";
import { readRecentTurns, readText, replaceSurrogates } from "./messages.js";
import type { Messages } from "./messages.js";
import { operations } from "./operations.js";
import { ANSWER_OPTIONS } from "./options.js";
import { parseContext } from "./results.js";
import type { Context, ContextJson } from "./results.js";
import type { Reference, Weights } from "./selections.js";
import { isObject, toFilter } from "./variables.js";
import type { Where } from "./variables.js";

/** A text, or the content parts of a message, such as `[{ type: "text", text: "Who is this?" }]`. */
export type Question = string | readonly (string | object)[];

export interface ContextOptions {
  /** The key of the present conversation. One that is fiction is quoted only in its own contexts. */
  readonly conversation?: string | undefined;
  /** Maximum length of the text. Default: 1,000. */
  readonly maxTokens?: number | undefined;
  /** Conditions that must all hold, such as `{ "metadata.project": "kiln" }`. */
  readonly where?: Where | undefined;
  /** Whether the text begins with the user's profile, which does not depend on `where`. Default: true. */
  readonly profile?: boolean | undefined;
  /** How much importance, recency and use count, such as `{ recency: 1 }`. Default: not at all. */
  readonly weights?: Weights | undefined;
  /**
   * The present time, from which "last week" is counted: in the user's time zone, or at the offset of a text such as
   * "2026-05-05T22:00:00-07:00".
   */
  readonly now?: Date | string | undefined;
  /** The texts or messages before the question. They complete one such as "and for him?". */
  readonly recentTurns?: Messages | undefined;
  /** Whether the server's language model leaves out what others replace or repeat. `notices` say what, or that it failed. */
  readonly arbitrate?: boolean | undefined;
  /** From 0 to 1. With 0, the text has the best matches even if they have little to do with the question. */
  readonly minRelevance?: number | undefined;
  /** Whether to load `lines`, which say why each is there. */
  readonly explain?: boolean | undefined;
  /**
   * Items for which `expected` has the step that left them out, and advice on getting them: IDs, or references such as
   * `{ key: "seat" }`, `{ kind: "Order", key: "1001" }` for a typed node, and `{ key: "policy#Returns" }` for a section.
   */
  readonly expected?:
    | readonly (Reference | { readonly key: string; readonly kind?: string; readonly owner?: string })[]
    | undefined;
}

export interface LessonOptions {
  /** Maximum length of the text. Default: 300. */
  readonly maxTokens?: number | undefined;
  /** Conditions on the metadata of the calls, such as `{ "metadata.project": "kiln" }`. */
  readonly where?: Where | undefined;
}

/** Returns the context for a `question`. */
export async function readContext(
  connection: Connection,
  question: string,
  options: ContextOptions,
): Promise<Context> {
  const { maxTokens = 1000, where, profile = true, weights, arbitrate, minRelevance } = options;
  const conversation = options.conversation ? { key: options.conversation } : undefined;
  const input = {
    text: question,
    where: where && toFilter(where),
    weights,
    arbitrate,
    minRelevance,
    conversation,
  };
  const now = typeof options.now === "string" ? options.now : options.now?.toISOString();
  const recentTurns = readRecentTurns(options.recentTurns, question);
  const variables = { input, maxTokens, profile, now: now || undefined, recentTurns };

  const expected = [options.expected ?? []]
    .flat()
    .map((item) => (typeof item === "string" ? { id: item } : item));
  const result =
    options.explain || expected.length > 0
      ? await connection.readFiltered<ContextJson>(operations.explainedContext, { ...variables, expected })
      : await connection.readFiltered<ContextJson>(operations.context, variables);

  // With `now`, the text begins with the day. That alone isn't worth a prompt.
  const hasOnlyDay = now && result.givenItems.length === 0 && !result.text.includes("\n");
  return toContext(connection, question, hasOnlyDay ? { ...result, text: "", tokens: 0 } : result);
}

/** Returns the lessons for a `call` that has failed. */
export async function readLessons(
  connection: Connection,
  call: { readonly tool: string; readonly input: unknown; readonly result: unknown },
  { maxTokens = 300, where }: LessonOptions,
): Promise<Context> {
  const failure = describeFailure(call.input, call.result);
  const variables = { tool: call.tool, ...failure, maxTokens, where: where && toFilter(where) };
  const result = await connection.readFiltered<ContextJson>(operations.lessons, variables);
  return toContext(connection, "", result);
}

/** Returns the text of a `question`. Throws if it is a whole message. */
export function readQuestion(question: Question, connection: Connection): string {
  if (typeof question === "string") return question;
  const parts = [question].flat();
  const isPart = (part: unknown) =>
    typeof part === "string" ||
    (isObject(part) && !["role", "content", "parts"].some((name) => name in part));
  if (parts.every(isPart)) {
    if (!parts.every(readText))
      connection.warnOnce("only the words of a question are searched for, not its other parts");
    return replaceSurrogates(readText(parts));
  }
  const example = '[{ type: "text", text: "Who is this?" }]';
  throw new TypeError(
    `\`question\` is a text, or content parts such as ${example}; of a message, pass its \`content\``,
  );
}

/** Returns a context whose `answered` records an answer to the `question`. */
function toContext(connection: Connection, question: string, result: ContextJson): Context {
  return parseContext(result, (text, options = {}) => {
    connection.checkOptions("answered", options, ANSWER_OPTIONS);
    return recordAnswer(connection, { text, question, givenItems: result.givenItems }, options);
  });
}
