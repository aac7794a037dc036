/** Reads messages as OpenAI, Anthropic, LangChain, Gemini and the Vercel AI SDK have them. */

import { findAttachments, readAttachment, toChecksum } from "./attachments.js";
import type { Attachment } from "./attachments.js";
import { OTHER_TIMES, describeUnreadParts } from "./unread_parts.js";
import { checkBoolean, isObject, toPayload } from "./variables.js";

/** A text, a message such as `{ role: "user", content: "Hello" }`, or a list of them. */
export type Messages = string | object | readonly (string | object)[];

/** How much of a conversation is sent with a question. */
const RECENT_TURNS = 4;
const TURN_CHARACTERS = 2000;

/**
 * Tells the server whether a message with a name is the user's own, since only the client knows the user's name. It is
 * added to the payload, and taken out when that is read.
 */
export const IS_USER_FIELD = "memql_is_user";
/** Marks a call or result that the application keeps out of memory. Every such event has `consolidate` false. */
export const OFF_RECORD_FIELD = "memql_off_record";

type Fields = Record<string, unknown>;
type Warn = (problem: string) => void;

/** What MemQL needs to know of a message. `original` is all of it. */
export interface Message {
  readonly role: string;
  readonly text: string;
  readonly author: string | null;
  readonly id: string | null;
  readonly time: string | null;
  /** The time in a field such as `createdAt`. Unlike `time` it is not part of the key: stored keys lack it. */
  readonly otherTime: string | null;
  /** The IDs of the tool calls that it makes or answers; without a text, also what tells its attachments apart. */
  readonly callIds: readonly string[];
  readonly original: Fields;
  /**
   * What is recorded, if that isn't `text`: the transcript of a spoken reply, which later prompts have only by its ID,
   * or a mark such as `[image]` for a message without words.
   */
  readonly content?: string;
  /** The message without transcripts and attachments, if that has another key, under which it may be stored. */
  readonly earlier?: Message;
  /** Whether it may become a memory, if it says so. */
  readonly consolidate: boolean | undefined;
}

const ROLES = new Map(
  Object.entries({
    human: "user",
    ai: "assistant",
    model: "assistant",
    function: "tool",
    developer: "system",
  }),
);
const TEXT_PARTS: unknown[] = [undefined, "text", "input_text", "output_text", "refusal"];
const CALL_IDS = ["id", "call_id", "tool_call_id", "tool_use_id", "toolCallId"];
const ZONED_TIME = /^\d{4}-\d\d-\d\d[T ]\d\d:\d\d(:\d\d(\.\d+)?)?(Z|[+-]\d\d:\d\d)$/;
/** The year 1973 as a Unix time. A smaller number has seconds, or is something else, such as a place in a recording. */
const MIN_MILLISECONDS = 1e11;
const DAY_MILLISECONDS = 86_400_000;
const UNREAD: Record<string, string> = {
  image: "a picture in a message is read only by a server with `vision.model`",
  audio: "a recording without a transcript is read only by a server with `transcription.model`",
  video: "a video in a message is not read; add a text that says what it shows",
  file: "a file in a message is not read; add its text as a document",
  link: "a picture or recording that a message only refers to is not fetched, and so not read; pass its data",
};

export function readMessages(messages: Messages, warn: Warn): Message[] {
  return [messages].flat().map((entry: unknown, index) => readMessage(toFields(entry, index), index, warn));
}

/** Returns an `EventInput`. The result of a tool becomes a memory only on request. */
export function toEvent(
  { role, text, author, time, otherTime, original, consolidate, callIds, content = text }: Message,
  userName: string | undefined,
): Fields {
  const mark = role === "user" && author && userName ? { [IS_USER_FIELD]: isSameName(author, userName) } : {};
  const mayHaveCalls = role === "tool" || (role === "assistant" && (!text || callIds.length > 0));
  const offRecord = consolidate === false && mayHaveCalls ? { [OFF_RECORD_FIELD]: true } : {};
  const payload = toPayload({ ...original, ...mark, ...offRecord });
  return {
    content,
    role,
    author: author ?? (role === "user" ? userName : undefined),
    occurredAt: time ?? otherTime ?? undefined,
    consolidate:
      content !== "" && role !== "system" && (role === "tool" ? consolidate === true : consolidate),
    payload: text && payload === toPayload({ role, content: text }) ? undefined : payload,
  };
}

/**
 * Returns whether two names are the same, or the author has the user's first name alone. Some APIs allow only letters
 * without accents, digits and `_` in a name.
 */
function isSameName(author: string, userName: string): boolean {
  const [one = [], other = []] = [author, userName].map(
    (name) =>
      name
        .normalize("NFKD")
        .replace(/[\u0300-\u036f]/g, "")
        .toLowerCase()
        .match(/[\p{L}\p{N}]+/gu) ?? [],
  );
  return (
    author === userName || (one.length > 0 && (one.join("") === other.join("") || one.join(" ") === other[0]))
  );
}

function toFields(entry: unknown, index: number): Fields {
  if (typeof entry === "string") return { role: "user", content: entry };
  if (!isObject(entry)) {
    throw new TypeError(
      `messages[${index}] is no text, and no message such as { role: "user", content: "Hello" }`,
    );
  }
  // The JSON of LangChain's objects describes how to construct them.
  return JSON.parse(toPayload(typeof entry["toDict"] === "function" ? entry["toDict"]() : entry)) as Fields;
}

function readMessage(original: Fields, index: number, warn: Warn): Message {
  const fields = isObject(original["data"]) ? { ...original, ...original["data"] } : original;
  const parts = [fields["content"] ?? fields["parts"] ?? fields["output"]].flat();
  const role = readRole(fields, parts, index);
  const results = role === "tool" ? parts.filter(isToolResult).map((part) => part["content"]) : [];
  const text = replaceSurrogates(readText([...parts, ...results, fields["refusal"]]));
  const calls = [fields["tool_calls"], parts, { ...fields, id: null }].flat().filter(isObject);
  const callIds = new Set(
    calls.flatMap((call) => CALL_IDS.map((name) => call[name]).filter(Boolean)).map(String),
  );
  const author = fields["author"] || fields["name"];
  const message = {
    role,
    text: text.trim() ? text : "",
    author: typeof author === "string" && role !== "tool" ? author : null,
    id: fields["id"] ? String(fields["id"]) : null,
    time: fields["time"] ? String(fields["time"]) : null,
    otherTime: fields["time"] ? null : readOtherTime(fields, warn),
    callIds: [...callIds].sort(),
    original,
    consolidate: readConsolidate(fields, index),
  };
  if (role !== "tool" && role !== "system") {
    const wordlessParts = parts.filter((part) => !readText(part));
    for (const notice of describeUnreadParts(fields, wordlessParts, role)) warn(notice);
  }
  const attachments = role === "tool" || role === "system" ? [] : findAttachments(fields, parts);
  for (const { kind, data, transcript, removedChecksum } of attachments) {
    const isLink = (kind === "image" || kind === "audio") && !data;
    if (!transcript && !removedChecksum) warn(UNREAD[isLink ? "link" : kind] ?? "");
  }
  return attachments.length > 0 ? addAttachments(message, attachments) : message;
}

/**
 * Returns a message with the words of its transcripts. One with typed words keeps its key whatever is attached, since
 * applications take pictures out of older turns.
 */
function addAttachments(message: Message, attachments: readonly Attachment[]): Message {
  const text = joinWords(
    message.text,
    attachments.filter(({ replyId }) => !replyId),
  );
  const marks = text ? [] : attachments.map((each) => each.replyId || toChecksum(each));
  const kinds = new Set(attachments.map(({ kind }) => `[${kind}]`));
  const earlier = { ...message, content: joinWords(message.text, attachments) || [...kinds].join(" ") };
  if (text === message.text && marks.length === 0) return earlier;
  return { ...earlier, text, callIds: [...message.callIds, ...marks], earlier };
}

/** Some SDKs repeat a transcript as the text. */
function joinWords(text: string, attachments: readonly Attachment[]): string {
  const transcripts = attachments.map(({ transcript = "" }) => replaceSurrogates(transcript));
  return [text, ...transcripts.filter((each) => each.trim() !== text.trim())].filter(Boolean).join("\n");
}

/**
 * Returns the time that a message has under another name. An application may mean anything by these names, so what is
 * no time in the past gives a warning, not an error.
 */
function readOtherTime(fields: Fields, warn: Warn): string | null {
  for (const name of OTHER_TIMES) {
    const value = fields[name] ?? null;
    if (value === null) continue;
    const text = typeof value === "string" && ZONED_TIME.test(value) ? value.replace(" ", "T") : "";
    const time = typeof value === "number" ? value * (value < MIN_MILLISECONDS ? 1000 : 1) : Date.parse(text);
    if (time >= MIN_MILLISECONDS && time < Date.now() + DAY_MILLISECONDS)
      return text || new Date(time).toISOString();
    warn(
      `\`${name}\` of a message is ignored; pass \`time\` with its zone, such as 2026-05-02T09:00:00+02:00`,
    );
  }
  return null;
}

function readConsolidate(fields: Fields, index: number): boolean | undefined {
  const extra = fields["additional_kwargs"]; // LangChain keeps further fields there.
  const value = fields["consolidate"] ?? (isObject(extra) ? extra["consolidate"] : null) ?? null;
  return value === null ? undefined : checkBoolean(value, `messages[${index}].consolidate`);
}

function readRole(fields: Fields, parts: readonly unknown[], index: number): string {
  const { role, type } = fields;
  // Anthropic and Gemini send the results of tools in the name of the user.
  if (parts.length > 0 && parts.every(isToolResult)) return "tool";
  if (typeof role === "string" && role.trim()) return ROLES.get(role) ?? role;
  // Any other type is an item of OpenAI's Responses API, such as `function_call` or `reasoning`.
  if (typeof type === "string") return ROLES.get(type) ?? (type === "system" ? type : "tool");
  if ("parts" in fields) return "user"; // Gemini's default.
  throw new TypeError(`messages[${index}] has no \`role\`; add one, such as \`user\` or \`assistant\``);
}

function isToolResult(part: unknown): part is Fields {
  return (
    isObject(part) &&
    (part["type"] === "tool_result" || Boolean(part["functionResponse"] ?? part["function_response"]))
  );
}

/** Returns the words of a content part; nothing for an image, a tool call or a model's reasoning. */
export function readText(part: unknown): string {
  if (typeof part === "string") return part;
  if (Array.isArray(part)) return part.map(readText).filter(Boolean).join("\n");
  if (!isObject(part) || part["thought"] || !TEXT_PARTS.includes(part["type"])) return "";
  return readAttachment(part)?.removedChecksum ? "" : readText(part["text"] || part["refusal"]);
}

/** Returns a text without halves of characters, as in output that was cut off. The server refuses them. */
export function replaceSurrogates(text: string): string {
  return text.replace(/\p{Surrogate}/gu, "\ufffd");
}

/** Returns the last texts of people and assistants before a question, with which the messages may end. */
export function readRecentTurns(messages: Messages | undefined, question: string): string[] | undefined {
  const texts = readMessages(messages ?? [], () => undefined)
    .filter(({ role, text }) => text && role !== "tool" && role !== "system")
    .map(({ text }) => text.trim());
  if (texts.at(-1) === question.trim()) texts.pop();
  if (texts.length === 0) return undefined;
  return texts.slice(-RECENT_TURNS).map((text) => replaceSurrogates(text.slice(0, TURN_CHARACTERS)));
}
