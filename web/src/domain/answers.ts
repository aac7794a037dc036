/** A part of the text of an answer: plain, or the label of a source in a citation. */
export interface AnswerPart {
  text: string;
  isLabel: boolean;
}

/** Split a text at the cited labels, so that `[2, 5]` can have a link for each. */
export function markCitations(text: string, citedLabels: ReadonlySet<string>): AnswerPart[] {
  return text
    .split(/([[【][^[\]【】\n]{1,100}[\]】])/)
    .flatMap((part, index) =>
      index % 2
        ? part.split(/\b([PS]?\d+)\b/).map((each) => ({ text: each, isLabel: citedLabels.has(each) }))
        : [{ text: part, isLabel: false }],
    )
    .filter((part) => part.text);
}

interface Version {
  version: number;
  text: string;
}

interface Use<Answer> {
  /** The version of the item that the answer was given. */
  version: number;
  answer: Answer;
}

/** Consecutive versions with the same text, given by the first, and the answers that were given one of them. */
export interface Wording<V, Answer> {
  first: V;
  answers: Answer[];
}

/** Return the wordings of an item, oldest first. `versions` are in their order. */
export function groupByWording<V extends Version, Answer>(
  versions: readonly V[],
  uses: readonly Use<Answer>[],
): Wording<V, Answer>[] {
  const wordings = versions
    .filter((version, index) => version.text !== versions[index - 1]?.text)
    .map((first) => ({ first, answers: [] as Answer[] }));
  for (const { version, answer } of uses)
    wordings.findLast(({ first }) => first.version <= version)?.answers.push(answer);
  return wordings;
}

interface Received {
  recipient: string | null;
  validFrom: string;
  outdated: boolean;
}

/** Return everybody who got one of the answers, with the last one. Those whose last one is outdated come first. */
export function findLastAnswers<Answer extends Received>(answers: readonly Answer[]): Answer[] {
  const oldestFirst = answers.toSorted((a, b) => Date.parse(a.validFrom) - Date.parse(b.validFrom));
  const last = new Map(oldestFirst.map((answer) => [answer.recipient, answer]));
  return [...last.values()].sort((a, b) => Number(b.outdated) - Number(a.outdated));
}
