/** Takes the largest attachments out of events that the server refuses for their size. */

import { DATA_URL, NOT_BASE64, readAttachment, toChecksum } from "./attachments.js";
import type { OperationError } from "./core/errors.js";
import { isObject, toPayload } from "./variables.js";

/** The default of `limits.payload_characters`. It applies only after a refusal, since a server may accept more. */
const PAYLOAD_CHARACTERS = 2_000_000;
const MIN_DATA_CHARACTERS = 1000;
const NOT_KEPT =
  "a message is recorded without a picture, recording or file that is too large; " +
  "make it smaller, or raise `limits.payload_characters`";

/** Returns the events with the refused ones reduced by their largest attachments. Throws the error if they have none. */
export function withoutLargeData(
  events: readonly object[],
  error: OperationError,
  warn: (problem: string) => void,
): object[] {
  const reduced = events.map((event, index) => {
    const isRefused =
      error.status === 413 || error.problems.some(({ place }) => place?.startsWith(`events[${index}]`));
    if (!isRefused || !("payload" in event) || typeof event.payload !== "string") return event;
    const payload = reducePayload(event.payload);
    return payload === event.payload ? event : { ...event, payload };
  });
  if (reduced.every((event, index) => event === events[index])) throw error;
  warn(NOT_KEPT);
  return reduced;
}

/** Removes the largest data, and further ones while the payload is longer than a server accepts by default. */
function reducePayload(payload: string): string {
  let [message, size] = [JSON.parse(payload) as unknown, payload.length];
  for (const data of [...new Set(findData(message, ""))].sort((one, other) => other.length - one.length)) {
    [message, size] = [removeData(message, data), size - data.length];
    if (size < PAYLOAD_CHARACTERS) break;
  }
  return toPayload(message);
}

function findData(value: unknown, name: string): string[] {
  if (Array.isArray(value)) return value.flatMap((member) => findData(member, name));
  if (isObject(value)) return Object.entries(value).flatMap(([key, member]) => findData(member, key));
  if (typeof value !== "string" || ["content", "text", "output", "parts"].includes(name)) return [];
  const data = value.replace(DATA_URL, "");
  return data.length >= MIN_DATA_CHARACTERS && !NOT_BASE64.test(data) ? [value] : [];
}

/** Returns a value without these data. A part becomes a text, so that a model's API still accepts the message. */
function removeData(value: unknown, data: string): unknown {
  if (Array.isArray(value))
    return value
      .filter((member) => member !== data)
      .map((member) => removeData(toPlaceholder(member, data), data));
  if (!isObject(value)) return value;
  const fields = Object.entries(value).filter(([, member]) => member !== data);
  return Object.fromEntries(fields.map(([name, member]) => [name, removeData(member, data)]));
}

function toPlaceholder(part: unknown, data: string): unknown {
  const attachment = readAttachment(part);
  if (!isObject(part) || !attachment?.data || attachment.transcript || !data.endsWith(attachment.data))
    return part;
  const [type, text] = [part["type"], `[${attachment.kind} ${toChecksum(attachment)} not kept]`];
  if (type === undefined) return { text };
  const isItem =
    type === "input_image" || type === "input_file" || (type === "input_audio" && "audio" in part);
  return { type: isItem ? "input_text" : "text", text };
}
