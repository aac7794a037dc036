/** Reads messages as OpenAI, Anthropic, LangChain, Gemini and the Vercel AI SDK have them. */

import { isObject, toPayload } from "./variables.js";

/** A text, a message such as `{ role: "user", content: "Hello" }`, or a list of them. */
export type Messages = string | object | readonly (string | object)[];

type Fields = Record<string, unknown>;

/** What MemQL needs to know of a message. `original` is all of it. */
export interface Message {
  readonly role: string;
  readonly text: string;
  readonly author: string | null;
  readonly id: string | null;
  readonly time: string | null;
  /** The IDs of the tool calls that it makes or answers. */
  readonly callIds: readonly string[];
  readonly original: Fields;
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

export function readMessages(messages: Messages): Message[] {
  return [messages].flat().map((entry: unknown, index) => readMessage(toFields(entry, index), index));
}

/** Returns an `EventInput`. Only what people and assistants say becomes a memory. */
export function toEvent(
  { role, text, author, time, original }: Message,
  userName: string | undefined,
): Fields {
  const payload = toPayload(original);
  return {
    content: text,
    role,
    author: author ?? (role === "user" ? userName : undefined),
    occurredAt: time ?? undefined,
    consolidate: text !== "" && role !== "tool" && role !== "system",
    payload: text && payload === toPayload({ role, content: text }) ? undefined : payload,
  };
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

function readMessage(original: Fields, index: number): Message {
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
  return {
    role,
    text: text.trim() ? text : "",
    author: typeof author === "string" && role !== "tool" ? author : null,
    id: fields["id"] ? String(fields["id"]) : null,
    time: fields["time"] ? String(fields["time"]) : null,
    callIds: [...callIds].sort(),
    original,
  };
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
  return readText(part["text"] || part["refusal"]);
}

/** Returns a text without halves of characters, as in output that was cut off. The server refuses them. */
export function replaceSurrogates(text: string): string {
  return text.replace(/\p{Surrogate}/gu, "\ufffd");
}
