/** Arrange the events and the recorded answers of a conversation as its reader follows it. */

const CITATION_OR_SPACE = /\[[PS]?\d+(?:, ?[PS]?\d+)*\]|\s/g;

export interface TranscriptEvent {
  id: string;
  role: string | null;
  content: string | null;
  recordedAt: string;
  /** The calls that it makes, and those whose results it has. */
  made: { totalCount: number };
  answered: { totalCount: number };
}

export interface TranscriptAnswer {
  id: string;
  question: string | null;
  content: string | null;
  recordedAt: string;
}

export type Entry<Event, Answer> =
  /** `answer` is the record of this very message. */
  | { type: "message"; key: string; event: Event; answer?: Answer }
  /** Consecutive events that make or answer calls. */
  | { type: "calls"; key: string; events: Event[] }
  | { type: "context" | "answer"; key: string; answer: Answer };

/** Whether there are events before and after those that were read. */
interface Range {
  hasEarlier: boolean;
  hasLater: boolean;
}

/** Return the entries in their order. An answer's context follows its question, and its text is shown only once. */
export function arrangeTranscript<Event extends TranscriptEvent, Answer extends TranscriptAnswer>(
  events: readonly Event[],
  answers: readonly Answer[],
  range: Range,
): Entry<Event, Answer>[] {
  const turns = splitTurns(events);
  const turnAnswers = turns.map((): Answer[] => []);
  for (const answer of answers) turnAnswers[findTurn(turns, answer, range)]?.push(answer);

  return turns.flatMap((turn, index) =>
    arrangeTurn(turn, turnAnswers[index] ?? [], !range.hasLater || index < turns.length - 1),
  );
}

function splitTurns<Event extends TranscriptEvent>(events: readonly Event[]): Event[][] {
  const turns: Event[][] = [];
  for (const event of events) {
    if (event.role === "user" || !turns.length) turns.push([]);
    turns.at(-1)?.push(event);
  }
  return turns;
}

/** Return the index of an answer's turn, or -1 if that hasn't been read. An answer refers to no event, and is recorded
 * before or after its messages, so their words come first, and then the time. */
function findTurn(turns: readonly TranscriptEvent[][], answer: TranscriptAnswer, range: Range): number {
  const time = Date.parse(answer.recordedAt);
  const [best] = turns
    .map((turn, index) => ({
      index,
      matches:
        Number(
          turn.some((event) => event.role === "user" && event.content?.trim() === answer.question?.trim()),
        ) + Number(turn.some((event) => isMessageOf(event, answer))),
      distance: Math.min(...turn.map((event) => Math.abs(Date.parse(event.recordedAt) - time))),
    }))
    .filter(({ matches }) => matches > 0)
    .sort((a, b) => b.matches - a.matches || a.distance - b.distance);
  if (best) return best.index;

  const index = turns.findLastIndex(([first]) => first && Date.parse(first.recordedAt) <= time);
  if (index < 0) return range.hasEarlier ? -1 : 0;
  return range.hasLater && index === turns.length - 1 ? -1 : index;
}

function arrangeTurn<Event extends TranscriptEvent, Answer extends TranscriptAnswer>(
  turn: readonly Event[],
  answers: readonly Answer[],
  isComplete: boolean,
): Entry<Event, Answer>[] {
  const entries: Entry<Event, Answer>[] = [];
  const unsaid = new Set(answers);
  for (const event of turn) {
    const hasCalls = event.made.totalCount + event.answered.totalCount > 0;
    // The content of a tool's event is the result, which its call shows.
    if (!hasCalls || (event.content && event.role !== "tool")) {
      const answer = [...unsaid].find((each) => isMessageOf(event, each));
      if (answer) unsaid.delete(answer);
      entries.push({ type: "message", key: event.id, event, answer });
    }

    const last = entries.at(-1);
    if (hasCalls && last?.type === "calls") last.events.push(event);
    else if (event.made.totalCount)
      entries.push({ type: "calls", key: `calls ${event.id}`, events: [event] });
  }

  const contexts = answers.map((answer) => ({
    type: "context" as const,
    key: `context ${answer.id}`,
    answer,
  }));
  entries.splice(turn[0]?.role === "user" ? 1 : 0, 0, ...contexts);
  if (isComplete) for (const answer of unsaid) entries.push({ type: "answer", key: answer.id, answer });
  return entries;
}

function isMessageOf(event: TranscriptEvent, answer: TranscriptAnswer): boolean {
  return event.role === "assistant" && readWords(event) !== "" && readWords(event) === readWords(answer);
}

/** Each answer is compared with each message. */
const wordsByItem = new WeakMap<object, string>();

/** Return a text without its citations, which applications often take out of the message that they show. */
function readWords(item: { content: string | null }): string {
  const words = wordsByItem.get(item) ?? (item.content ?? "").replace(CITATION_OR_SPACE, "");
  wordsByItem.set(item, words);
  return words;
}
