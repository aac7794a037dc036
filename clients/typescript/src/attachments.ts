/** Finds the pictures, recordings and files in a message. memql/text/attachments.py has the same rules. */

import { isObject } from "./variables.js";

type Fields = Record<string, unknown>;
type Field = readonly [name: string, value: unknown];

/** A part of a message that is no text. It has its `data` in Base64, or only a `reference` such as a URL. */
export interface Attachment {
  readonly kind: string;
  readonly data?: string;
  readonly reference?: string;
  readonly transcript?: string;
  /** The checksum of the data for which a placeholder stands. */
  readonly removedChecksum?: string;
  /** The ID of a spoken reply, which is all that later prompts have of it. */
  readonly replyId?: string;
}

const KINDS = ["image", "audio", "video", "file"];
const PART_KINDS = new Map<unknown, string>([
  ...KINDS.flatMap((kind) => [kind, `input_${kind}`, `${kind}_url`].map((type) => [type, kind] as const)),
  ...["document", "media", "text-plain"].map((type) => [type, "file"] as const),
  ["output_audio", "audio"],
  ["image_file", "image"],
]);
const GEMINI_FIELDS = ["inline_data", "inlineData", "file_data", "fileData"];
/** The fields that have the content or its address, or an object with further ones. */
const SOURCE_FIELDS = [
  ...GEMINI_FIELDS,
  ..."source input_audio image_url audio_url video_url image_file file image audio data base64".split(" "),
  ..."url file_url file_uri fileUri uri file_id extras".split(" "),
];
const DATA_FIELDS = ["data", "base64", "image", "audio", "file_data"];
const TYPE_FIELDS = ["media_type", "mediaType", "mime_type", "mimeType"];
const TRANSCRIPT_FIELDS = ["input", "output", "audio"].flatMap((start) => [
  `${start}_transcription`,
  `${start}Transcription`,
]);
export const DATA_URL = /^data:([^,]{0,200});base64,/;
export const NOT_BASE64 = /[^A-Za-z0-9+/_=\r\n-]/;
const PLACEHOLDER = /^\[(image|audio|video|file) ([0-9a-f]{8}) not kept\]$/;
const MAX_DEPTH = 3;
const CRC_TABLE = Array.from({ length: 256 }, (_, byte) => {
  for (let bit = 0; bit < 8; bit++) byte = (byte >>> 1) ^ (byte & 1 ? 0xedb88320 : 0);
  return byte;
});

/** Returns the attachments of a message with these fields and parts, in their order. */
export function findAttachments(fields: Fields, parts: readonly unknown[]): Attachment[] {
  const found = [...parts.map(readAttachment), readSpokenReply(fields), readTranscription(fields)];
  return found.filter((attachment) => attachment !== null);
}

/** Returns what a part of a message has; null for a text, a tool call or a model's reasoning. */
export function readAttachment(part: unknown): Attachment | null {
  if (!isObject(part) || part["thought"]) return null;
  const [, removedKind, removedChecksum] = PLACEHOLDER.exec(String(part["text"])) ?? [];
  if (removedKind && removedChecksum) return { kind: removedKind, removedChecksum };
  const spoken = readTranscription(part);
  const kind = PART_KINDS.get(part["type"]) ?? (GEMINI_FIELDS.some((name) => part[name]) ? "file" : null);
  if (!kind) return spoken;
  const values = flatten(part, MAX_DEPTH);
  let [mediaType, data, reference] = [selectText(values, TYPE_FIELDS), "", ""];
  const isPlainText = values.some(
    ([name, value]) => ["type", "source_type"].includes(name) && value === "text",
  );
  for (const [name, value] of values) {
    if (!SOURCE_FIELDS.includes(name) || typeof value !== "string" || data) continue;
    const match = DATA_URL.exec(value);
    if (match) [mediaType, data] = [match[1] || mediaType, value.slice(match[0].length)];
    else if (DATA_FIELDS.includes(name) && !isPlainText && !NOT_BASE64.test(value)) data = value;
    else reference ||= value;
  }
  const family = KINDS.find((each) => kind === "file" && each === mediaType.split("/")[0]);
  const transcript = selectText(values, ["transcript"]) || (spoken?.transcript ?? "");
  return { kind: family ?? kind, data, reference, transcript };
}

/** Returns the CRC-32 that tells an attachment from others. The signature in a URL changes, and is left out. */
export function toChecksum({ data = "", reference = "", removedChecksum }: Attachment): string {
  const identity =
    data.replaceAll("-", "+").replaceAll("_", "/") || reference.replace(/\?.*(sig|token).*/i, "");
  let sum = -1;
  for (const byte of new TextEncoder().encode(identity))
    sum = (sum >>> 8) ^ (CRC_TABLE[(sum ^ byte) & 255] ?? 0);
  return removedChecksum ?? (~sum >>> 0).toString(16).padStart(8, "0");
}

/** Returns the sound that OpenAI's chat completions have beside the content. */
function readSpokenReply(fields: Fields): Attachment | null {
  const extra = fields["additional_kwargs"];
  const audio = fields["audio"] || (isObject(extra) ? extra["audio"] : null);
  if (!isObject(audio)) return null;
  const select = (name: string) => selectText(Object.entries(audio), [name]);
  return { kind: "audio", data: select("data"), transcript: select("transcript"), replyId: select("id") };
}

/** Returns the speech of which Gemini has given the words. */
function readTranscription(fields: Fields): Attachment | null {
  const values = TRANSCRIPT_FIELDS.map((name) => fields[name]).filter(isObject);
  const transcript = selectText(values.flatMap(Object.entries), ["text"]);
  return transcript ? { kind: "audio", transcript } : null;
}

function flatten(fields: Fields, depth: number): Field[] {
  return Object.entries(fields).flatMap(([name, value]): Field[] => {
    if (!isObject(value)) return [[name, value]];
    return SOURCE_FIELDS.includes(name) && depth > 0 ? flatten(value, depth - 1) : [];
  });
}

function selectText(values: readonly Field[], names: readonly string[]): string {
  const field = values.find(
    ([name, value]) => names.includes(name) && typeof value === "string" && value.trim(),
  );
  return field ? String(field[1]) : "";
}
