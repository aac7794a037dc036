const counted = (count: number, one: string, many: string) =>
  `${count.toLocaleString()} ${count === 1 ? one : many}`;

export const text = {
  title: "Answers",
  tabs: { all: "All", outdated: "Outdated", wrong: "Rated wrong" },
  empty: {
    all: "No answer is recorded yet.",
    outdated: "No answer relied on something that has changed since.",
    wrong: "No answer was rated wrong.",
  },
  emptyHint:
    "An agent records one with `context.answered(text)` or the mutation `recordAnswer`; the adapters do it by themselves.",
  more: "Show more",
  changes: { CORRECTED: "Corrected", SUPERSEDED: "No longer true", FORGOTTEN: "Forgotten" },
  // Consequences
  consequences: "Consequences",
  missing: "Nothing that you can see has this ID.",
  openItem: "Open the item",
  audit: "Audit",
  summary: (count: number) =>
    count ? `${counted(count, "answer", "answers")} cited this.` : "No answer cites this.",
  given: (count: number) => `${counted(count, "answer was", "answers were")} given it, and cited nothing.`,
  uncited: (count: number) =>
    `${counted(count, "other was", "others were")} given it, but cited something else.`,
  citedBy: "Cited it",
  givenTo: "Was given it, and cited nothing",
  recipients: "Who got them",
  recipientsHint: (count: number) => `Among the newest ${count.toLocaleString()} answers.`,
  lastIsOutdated: "Last answer is outdated",
  lastIsCurrent: "Last answer is up to date",
  timeline: "What it said, and what was answered",
  recorded: "Recorded",
  corrected: "Corrected",
  ended: "No longer true since",
  forgotten: "Forgotten",
  by: "by",
  current: "Current",
  unused: "No answer relied on this wording.",
  restatements: "The same sentence also tells",
  answerCount: (count: number) => counted(count, "answer", "answers"),
} as const;
