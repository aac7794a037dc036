/**
 * Finds out which messages a conversation has already. The external key of an event is `DIGEST-CHAIN`: the digest of
 * the message, and one of all messages that lead to it. The Python client makes the same keys, and gives the reasons.
 */

import type { Message } from "./messages.js";
import { toPayload } from "./variables.js";

type Key = string | null;

/** Returns the external key of each message, for a conversation with this first event and these last ones. */
export async function assignKeys(
  messages: readonly Message[],
  firstKey: Key,
  lastKeys: Key[],
): Promise<string[]> {
  const digests = await Promise.all(
    messages.map(({ role, text, author, id, time, callIds }) => hash(role, text, author, id, time, callIds)),
  );

  async function chain(start: number, previous: Key): Promise<string[]> {
    const keys = [];
    for (const [index, digest] of [...digests.entries()].slice(start)) {
      // With an ID or a time, a message is the same wherever it stands.
      previous = messages[index]?.id || messages[index]?.time ? digest : `${digest}-${await hash(previous)}`;
      keys.push(previous);
    }
    return keys;
  }

  const fromStart = await chain(0, null);
  const lastKey = lastKeys.at(-1) ?? "";
  if (lastKeys.length === 0 || fromStart.includes(lastKey)) return fromStart;
  const overlap = countOverlap(digests, lastKeys);
  // An answer was generated again, or a message was edited. A single message that equals the first one is said again.
  if (overlap === 0 && messages.length > 1 && fromStart[0] === firstKey) return fromStart;
  return [...lastKeys.slice(lastKeys.length - overlap).map(String), ...(await chain(overlap, lastKey))];
}

/** Returns the largest number of first messages that equal the last events. */
function countOverlap(digests: readonly string[], lastKeys: readonly Key[]): number {
  const recorded = lastKeys.map((key) => key?.split("-")[0]);
  let count = Math.min(digests.length, recorded.length);
  while (count > 0 && !recorded.slice(-count).every((digest, index) => digest === digests[index])) count -= 1;
  return count;
}

async function hash(...values: unknown[]): Promise<string> {
  const digest = await crypto.subtle.digest("SHA-256", new TextEncoder().encode(toPayload(values)));
  return Array.from(new Uint8Array(digest, 0, 10), (byte) => byte.toString(16).padStart(2, "0")).join("");
}
