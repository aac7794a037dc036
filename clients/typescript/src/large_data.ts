/** Takes the largest attachments, or the middle of a tool's result, out of events that the server refuses for their size. */

import { DATA_URL, NOT_BASE64, readAttachment, toChecksum } from "./attachments.js";
import type { OperationError } from "./core/errors.js";
import { isObject, toPayload } from "./variables.js";

/** The default of `limits.payload_characters`. It applies only after a refusal, since a server may accept more. */
const PAYLOAD_CHARACTERS = 2_000_000;
const MIN_DATA_CHARACTERS = 1000;
const NOT_KEPT =
  "a message is recorded without a picture, recording or file that is too large; " +
  "make it smaller, or raise `limits.payload_characters`";
const SHORTENED =
  "a tool's result is recorded without its middle, since it is too large; " +
  "return less, or raise `limits.text_characters` and `limits.payload_characters`";
/** Of each end of a text. In a payload, a character can take six. */
const KEPT_CHARACTERS = 50_000;
const KEPT_MEMBERS = 200;

/**
 * Returns the events with the refused ones reduced by their largest attachments, or else by the middle of a tool's
 * result. Throws the error if they have neither.
 */
export function withoutLargeData(
  events: readonly object[],
  error: OperationError,
  warn: (problem: string) => void,
): object[] {
  const isRefused = (index: number) =>
    error.status === 413 || error.problems.some(({ place }) => place?.startsWith(`events[${index}]`));
  for (const [reduce, notice] of [
    [withoutData, NOT_KEPT],
    [shortenResult, SHORTENED],
  ] as const) {
    const reduced = events.map((event, index) => (isRefused(index) ? reduce(event) : event));
    if (reduced.some((event, index) => event !== events[index])) {
      warn(notice);
      return reduced;
    }
  }
  throw error;
}

function withoutData(event: object): object {
  if (!("payload" in event) || typeof event.payload !== "string") return event;
  const payload = reducePayload(event.payload);
  return payload === event.payload ? event : { ...event, payload };
}

/** An application can't choose what its tools return, and a refusal would lose the rest of the turn too. */
function shortenResult(event: object): object {
  if (!isObject(event) || event["role"] !== "tool") return event;
  const content = keepEnds(event["content"]);
  const original = event["payload"];
  const payload = typeof original === "string" ? toPayload(keepEnds(JSON.parse(original))) : original;
  return content === event["content"] && payload === original ? event : { ...event, content, payload };
}

/** Returns a value with only the ends of its long texts, and the first members of its long lists. */
function keepEnds(value: unknown): unknown {
  if (Array.isArray(value)) {
    if (value.length <= 2 * KEPT_MEMBERS) return value.map(keepEnds);
    const count = (value.length - KEPT_MEMBERS).toLocaleString("en");
    return [...value.slice(0, KEPT_MEMBERS).map(keepEnds), `[${count} entries not kept]`];
  }
  if (isObject(value))
    return Object.fromEntries(Object.entries(value).map(([name, member]) => [name, keepEnds(member)]));
  if (typeof value !== "string" || value.length <= 3 * KEPT_CHARACTERS) return value;

  // A cut may halve a character.
  const head = value.slice(0, KEPT_CHARACTERS).replace(/[\ud800-\udbff]$/, "");
  const tail = value.slice(-KEPT_CHARACTERS).replace(/^[\udc00-\udfff]/, "");
  const count = (value.length - head.length - tail.length).toLocaleString("en");
  return `${head}\n[${count} characters not kept]\n${tail}`;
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
