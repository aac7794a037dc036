/**
 * Recognizes the messages that are stored under keys of their typed words alone, without transcripts and attachments.
 * In such keys, all messages without typed words have the same digest, so only the payload tells which an event is.
 */

import { assignKeys } from "./event_keys.js";
import { readMessages } from "./messages.js";
import type { Message } from "./messages.js";
import type { Item } from "./results.js";
import { isObject } from "./variables.js";

const DIGEST_LENGTH = 20;

/** Returns the messages, with those that are recorded under an earlier one of `keys` in their earlier form. */
export async function applyEarlierKeys(
  messages: Message[],
  keys: readonly (string | null)[],
  readEvents: () => Promise<Item[]>,
): Promise<Message[]> {
  const digests = await toDigests(messages.flatMap(({ earlier }) => earlier ?? []));
  const isEarlier = (key: string | null) => digests.includes(key?.slice(0, DIGEST_LENGTH) ?? "");
  if (!keys.some(isEarlier)) return messages;
  const payloads = (await readEvents()).filter(({ key }) => isEarlier(key)).map(({ payload }) => payload);
  const recorded = await toDigests(readMessages(payloads.filter(isObject), () => undefined));
  const given = await toDigests(messages);
  return messages.map((message, index) =>
    message.earlier && recorded.includes(given[index] ?? "") ? message.earlier : message,
  );
}

async function toDigests(messages: readonly Message[]): Promise<string[]> {
  return (await assignKeys(messages, null, [])).map((key) => key.slice(0, DIGEST_LENGTH));
}
