/** Prepares a failed call of a tool for the search of its lessons. */

import { replaceSurrogates } from "./messages.js";

const ARGUMENT_CHARACTERS = 2000;
const RESULT_CHARACTERS = 20_000;
const MAX_MEMBERS = 50;
const MIN_TEXT_CHARACTERS = 100;

/** Returns the variables `arguments` and `result` as shortened texts. The server reads JSON in both. */
export function describeFailure(input: unknown, result: unknown): { arguments: string; result: string } {
  return { arguments: shorten(input, ARGUMENT_CHARACTERS), result: shorten(result, RESULT_CHARACTERS) };
}

function shorten(value: unknown, maxCharacters: number): string {
  if (value instanceof Error) return cut(String(value), maxCharacters);
  if (typeof value === "string") {
    const parsed = value.length > maxCharacters ? parseObject(value) : undefined;
    return parsed ? shorten(parsed, maxCharacters) : cut(value, maxCharacters);
  }

  // JSON loses from its longest texts, so that its field with the error can still be read.
  for (let size = maxCharacters; ; size = Math.floor(size / 2)) {
    const json = JSON.stringify(value ?? null, (_, member: unknown) => reduce(member, size));
    if (json.length <= maxCharacters || size < MIN_TEXT_CHARACTERS) return cut(json, maxCharacters);
  }
}

function reduce(value: unknown, maxCharacters: number): unknown {
  if (typeof value === "string" || typeof value === "bigint" || value instanceof Error)
    return cut(String(value), maxCharacters);
  return Array.isArray(value) && value.length > MAX_MEMBERS ? value.slice(0, MAX_MEMBERS) : value;
}

function parseObject(text: string): object | undefined {
  try {
    const value: unknown = JSON.parse(text);
    return typeof value === "object" && value ? value : undefined;
  } catch {
    return undefined;
  }
}

/** Keeps both ends: an output begins with what was done, and ends with how that went. */
function cut(text: string, maxCharacters: number): string {
  const half = Math.floor((maxCharacters - 1) / 2);
  return replaceSurrogates(text.length > maxCharacters ? `${text.slice(0, half)}…${text.slice(-half)}` : text);
}
