import { expect, test } from "vitest";
import { arrangeTranscript, type TranscriptAnswer, type TranscriptEvent } from "./transcript";

const WHOLE = { hasEarlier: false, hasLater: false };
const at = (second: number) => new Date(second * 1000).toISOString();

function event(second: number, role: string, content: string, made = 0, answered = 0): TranscriptEvent {
  const counts = { made: { totalCount: made }, answered: { totalCount: answered } };
  return { id: `e${String(second)}`, role, content, recordedAt: at(second), ...counts };
}

function answer(second: number, question: string, content: string): TranscriptAnswer {
  return { id: `a${String(second)}`, question, content, recordedAt: at(second) };
}

function describe(events: TranscriptEvent[], answers: TranscriptAnswer[], range = WHOLE): string[] {
  return arrangeTranscript(events, answers, range).map((entry) => {
    if (entry.type === "calls") return entry.events.map(({ id }) => id).join("+");
    if (entry.type === "message") return [entry.event.id, entry.answer?.id].filter(Boolean).join("=");
    return `${entry.type} ${entry.answer.id}`;
  });
}

test("a turn has its message, its context, its calls and its answer, each once", () => {
  const events = [
    event(1, "user", "Refund it"),
    event(2, "assistant", "Let me look.", 1),
    event(3, "tool", "paid", 0, 1),
    event(4, "assistant", "", 1),
    event(5, "tool", "refunded", 0, 1),
    event(6, "assistant", "It is refunded."),
  ];
  const answers = [answer(7, "Refund it", "It is refunded [S1, 2].")];
  expect(describe(events, answers)).toEqual(["e1", "context a7", "e2", "e2+e3+e4+e5", "e6=a7"]);
});

test("the result of a call that was not read stays a message", () => {
  expect(describe([event(1, "tool", "paid")], [])).toEqual(["e1"]);
});

test("an answer to a repeated question belongs to the nearest one", () => {
  const events = [event(1, "user", "When?"), event(60, "user", "When?")];
  expect(describe(events, [answer(59, "When?", "Today.")])).toEqual([
    "e1",
    "e60",
    "context a59",
    "answer a59",
  ]);
});

test("an answer without its words in a message is placed by its time, once that part was read", () => {
  const events = [event(10, "user", "Hello"), event(20, "user", "Bye")];
  const answers = [answer(5, "x", "x"), answer(15, "y", "y"), answer(25, "z", "z")];
  const part = { hasEarlier: true, hasLater: true };
  expect(describe(events, answers, part)).toEqual(["e10", "context a15", "answer a15", "e20"]);
  expect(describe(events, answers).filter((entry) => entry.startsWith("answer"))).toHaveLength(3);
});
