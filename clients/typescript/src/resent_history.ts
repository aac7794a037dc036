/**
 * Finds the known messages in a history that neither starts with its conversation nor continues its last events.
 * memql/client/resent_history.py does the same, and gives the reasons.
 */

import { chain, hasOtherMetadata, identify } from "./event_keys.js";
import type { RecordedEvent } from "./event_keys.js";
import type { Message } from "./messages.js";

const DISTINCT_ANSWER_BYTES = 20;
const RETRY_MILLISECONDS = 15 * 60_000;

/** Returns the `keys` of the messages, with those of the last `events` for the messages that repeat these. */
export async function alignKeys(
  messages: readonly Message[],
  keys: string[],
  events: readonly RecordedEvent[],
  metadata: object | undefined,
): Promise<string[]> {
  const recorded = events.map(({ externalKey }) => externalKey ?? "");
  const identities = await Promise.all(messages.map(identify));
  const lastKey = recorded.at(-1) ?? "";
  const names = identities.map(([digest, ownKey]) => ownKey ?? digest);
  if (keys.join() !== (await chain(identities, lastKey)).join())
    return alignReordered(messages, names, keys, recorded.slice(-keys.length));
  const places = findPlaces(names, [...recorded]);
  const isDistinct = (index: number) =>
    messages[index]?.role === "assistant" &&
    new TextEncoder().encode(messages[index].text).length >= DISTINCT_ANSWER_BYTES &&
    recorded.filter((key) => key.startsWith(identities[index]?.[0] ?? "")).length === 1;
  if (!isResent(messages, events, places, isDistinct, metadata)) return keys;
  const unknown = identities.filter((_, index) => !places.has(index));
  const newKeys = await chain(unknown, lastKey);
  return keys.map((key, index) => recorded[places.get(index) ?? -1] ?? newKeys.shift() ?? key);
}

/** A new beginning is recorded after the turns that it precedes. If that history comes again, these look new. */
function alignReordered(
  messages: readonly Message[],
  names: string[],
  keys: string[],
  recorded: string[],
): string[] {
  const count = keys.findIndex((key) => !recorded.includes(key));
  const questions = messages.slice(count).filter(({ role }) => role === "user");
  if (count < 1 || recorded.length < keys.length || questions.length < 2) return keys;
  const isSame = names.slice(count).every((name, index) => recorded[index]?.startsWith(name));
  return isSame ? [...keys.slice(0, count), ...recorded.slice(0, -count)] : keys;
}

/** Returns the index of an equal event by the index of each message, preferring long and late runs. */
function findPlaces(names: readonly string[], recorded: string[]): Map<number, number> {
  const places = new Map<number, number>();
  for (const index of names.keys()) {
    if (places.has(index)) continue;
    let [length, start] = [0, 0];
    for (const place of recorded.keys()) {
      let run = 0;
      while (index + run < names.length && recorded[place + run]?.startsWith(names[index + run] ?? "")) run++;
      if (run >= length) [length, start] = [run, place];
    }
    for (let n = 0; n < length; n++) places.set(index + n, start + n);
    recorded.fill("", start, start + length);
  }
  const anchors = [...places].filter(([index, place]) => places.get(index - 1) === place - 1);
  const end = anchors.sort((one, other) => one[1] - other[1]).at(-1)?.[0] ?? -1;
  return new Map([...places].filter(([index]) => index <= end));
}

function isResent(
  messages: readonly Message[],
  events: readonly RecordedEvent[],
  places: ReadonlyMap<number, number>,
  isDistinctAnswer: (index: number) => boolean,
  metadata: object | undefined,
): boolean {
  const indexes = [...places.keys()];
  const questions = indexes.filter((index) => messages[index]?.role === "user");
  const [first = 0, last = -1, end = 0] = [questions[0], questions.at(-1), indexes.at(-1)];
  const question = events[places.get(last) ?? -1];
  if (!question) return false;
  const isDistinct = indexes.some((n) => places.has(n - 1) && n > first && isDistinctAnswer(n));
  if (events.slice((places.get(end) ?? 0) + 1).every(({ role }) => role !== "user"))
    return isDistinct || (places.size === end + 1 && first > 0) || questions.length > 1;
  if (places.size < messages.length || hasOtherMetadata(question, metadata)) return false;
  const time = messages[last]?.otherTime;
  if (time && Date.parse(time) !== Date.parse(question.validFrom ?? "")) return false;
  const isRecent = Date.now() - Date.parse(question.recordedAt ?? "") < RETRY_MILLISECONDS;
  const isKeptOut = !question.consolidate && !messages[last]?.consolidate;
  return isKeptOut ? isRecent || isDistinct : isRecent && isDistinct;
}
