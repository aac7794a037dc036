/** Names what a message has that is kept in its transcript, but not read. memql/client/unread_parts.py has the same rules. */

import { readAttachment } from "./attachments.js";
import { isObject } from "./variables.js";

export const OTHER_TIMES = "created_at createdAt create_time created timestamp occurred_at occurredAt".split(
  " ",
);
const READ_FIELDS = [
  ..."role type content parts output data name author id time consolidate audio".split(" "),
  ...OTHER_TIMES,
];
/** The fields that get a notice in a model's message too. Its others are those of its SDK, which has any number. */
const LIKELY_MEANT = ["metadata", "expires", "importance", "tags", "conversation", "text", "message"];
/** In the names of what belongs to the exchange with a model, and is not meant for a memory. */
const PROTOCOL =
  /tool|function|call|think|thought|reasoning|cache|provider|transcription|execut|^step|^source|^(status|object|additional_kwargs|response_metadata)$/i;

export function* describeUnreadParts(
  fields: Record<string, unknown>,
  wordlessParts: readonly unknown[],
  role: string,
): Generator<string> {
  for (const [name, value] of Object.entries(fields)) {
    const isUnread =
      role === "user" ? !READ_FIELDS.includes(name) && !PROTOCOL.test(name) : LIKELY_MEANT.includes(name);
    if (isUnread && !isEmpty(value))
      yield `the field \`${name.slice(0, 80)}\` of a message is kept in the transcript, but has no effect`;
  }
  for (const part of wordlessParts) {
    if (isEmpty(part) || readAttachment(part)) continue;
    if (isObject(part) && (part["text"] === "" || part["thought"])) continue;
    const name = isObject(part) ? String(part["type"] || Object.keys(part).join(", ")) : typeof part;
    if (!PROTOCOL.test(name))
      yield `content of the type \`${name.slice(0, 80)}\` is not read; pass its words as text, or add it as a document`;
  }
}

function isEmpty(value: unknown): boolean {
  return typeof value === "object" ? Object.keys(value ?? {}).length === 0 : (value ?? "") === "";
}
