export const text = {
  title: "Taken from texts",
  sentences: (count: number) => (count === 1 ? "1 sentence" : `${count.toLocaleString()} sentences`),
  sentencesAbout: (name: string) => `Sentences about “${name}”`,
  none: "Nothing was taken from it.",
  noLonger: "no longer",
  states: {
    waits: "Waits",
    agrees: "Agrees",
    overruled: "Overruled",
    overruledByPerson: "Overruled by a person",
  },
  waitsHint:
    "What waits has no node: a name is ambiguous, a required value is missing, or the thing is gone.",
} as const;
