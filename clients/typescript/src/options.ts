/** The names of options, and errors for others. `remember`, `search` and `share` leave that to the server. */

import { isObject } from "./variables.js";

export const ADD_OPTIONS = ["metadata", "expires", "consolidate"];
export const ASK_OPTIONS = ["maxTokens", "where", "profile", "weights", "recentTurns"];
const CONTEXT_OPTIONS = [...ASK_OPTIONS, "now", "explain", "expected", "arbitrate", "minRelevance"];
/** One object may have the options of both `context` and `add`, as that of the middleware does. */
export const TURN_OPTIONS = [...CONTEXT_OPTIONS, "conversation", ...ADD_OPTIONS];
export const ANSWER_OPTIONS = ["conversation", "author", "model", "inputTokens", "outputTokens", "metadata"];
export const CONNECTION_OPTIONS = ["tenant", "timeout", "retries", "headers", "onWarning"];

/** Returns a sentence for each option that is not among `names`. */
export function findUnknownOptions(call: string, options: unknown, names: readonly string[]): string[] {
  const hint = `its options are ${names.map((name) => `\`${name}\``).join(", ")}`;
  if (!isObject(options)) return [`\`${call}\` takes its options as an object; ${hint}`];
  const fold = (name: string) => name.replace(/[-_]/g, "").toLowerCase();
  return Object.keys(options)
    .filter((given) => !names.includes(given))
    .map((given) => {
      const meant = names.find((name) => fold(name) === fold(given));
      return `\`${call}\` has no option \`${given}\`; ${meant ? `did you mean \`${meant}\`?` : hint}`;
    });
}

/** Throws if a call that deletes has arguments that it would ignore. */
export function refuseArguments(call: string, count: number): void {
  if (count > 0)
    throw new TypeError(
      `\`${call}\` takes no arguments, so nothing was deleted; to select messages, use \`forget\``,
    );
}
