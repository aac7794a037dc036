import type { AbsenceReason, ScoreSignal } from "../../api/operations";
import type { FilterName } from "../../domain/askFilters";

export const text = {
  title: "Ask",
  question: "Question",
  search: "Search",
  ownData: "In your own data",
  allItems: "List all matching items",
  start: "Ask a question in your own words.",
  startHint: "Memories are found by words and by meaning; a name or a time in the question counts too.",
  none: "Nothing relevant was found.",
  noOthers: "Nothing else was found.",
  noneHint: "Use other words, remove filters, or look at a later point in time.",
  onlyWords: "Found by words so far …",
  more: "Show more",
  answerByModel: "Ask a language model",
  noAnswer: "No answer",
  prefer: "Order",
  preferences: {
    none: "Best match",
    importance: "Prefer important",
    recency: "Prefer recent",
    use: "Prefer often used",
  },
  conversation: "Conversation",
  document: "Document",
  scores: "Scores",
  facts: "Facts it tells",
  found: "Reached through the graph:",
  until: "until",
  sources: (count: number) => `from ${count.toLocaleString()} events`,
  hits: (shown: number, total: number) =>
    shown < total ? `${shown} of ${total.toLocaleString()} hits` : `${total} ${total === 1 ? "hit" : "hits"}`,
  relevance: "relevant",
  relevanceHint: "How well it matches by its best signal. Comparable between questions, unlike the score.",

  earlierAndLater: "Show more",
  wholeStream: "Open the stream",
  eventGone: "The event can't be shown: it was forgotten, or you may not see it.",

  filter: "Filter",
  any: "Any",
  removeFilter: (filter: string) => `${filter}, remove this filter`,
  sharedBy: (owner: string) => `shared by ${owner}`,
  privateTo: "private to",
  onlyAuthor: (author: string) => `Only from ${author}`,
  onlyStream: (stream: string) => `Only in ${stream}`,
  filters: {
    kind: "Kind",
    author: "Author",
    stream: "Stream",
    from: "From",
    to: "To",
    label: "Label",
    domain: "Visible to",
  } satisfies Record<FilterName, string>,
  domains: { USER: "Users", AGENT: "Agents", ORGANIZATION: "The organization" },

  prompt: "For a prompt",
  promptHint:
    "What an agent with your rights gets for its prompt when it asks this question. For an administrator, that includes " +
    "the items of all users; a user's page shows what that user gets. The numbers lead to the sources.",
  space: "At most",
  tokenCounts: { "250": "250 tokens", "500": "500 tokens", "2000": "2,000 tokens", "8000": "8,000 tokens" },
  promptSize: (hits: number, tokens: number, omitted: number) =>
    `${hits} ${hits === 1 ? "hit" : "hits"}, about ${tokens.toLocaleString()} tokens` +
    (omitted ? `; no space for ${omitted.toLocaleString()} more` : ""),
  copy: "Copy",
  copied: "Copied",

  whyNot: "Something missing?",
  whyNotHint: "Paste or drop the id or the link of an item to see why it isn't among the hits.",
  whyNotField: "Id or link of an item",
  explain: "Explain",
  noId: "This contains no id, such as mem_01M7Y7KQT5GWTWKAASGC0NCV83.",
  steps: {
    NOT_FOUND: {
      passed: "It exists, and you may see it.",
      failed: "There is no such item, or you may not see it.",
    },
    NO_MEMORY: {
      passed: "",
      failed:
        "No memory was made of this event: it says too little, is not consolidated yet, or its memory was forgotten.",
    },
    NOT_CURRENT: {
      passed: "It is current.",
      failed: "It is not current: it was forgotten, corrected away, or is not true at this time.",
    },
    KIND: {
      passed: "Its kind is searched.",
      failed:
        "Its kind is not searched. Without a filter, these are memories, insights, goals and tasks. Derived themes, summaries, tasks, goals, amounts and threads only repeat them.",
    },
    FILTER: { passed: "It matches all filters.", failed: "It does not match these filters:" },
    OUTRANKED: {
      passed: "It is among the best matches by words or by meaning.",
      failed: "It does not match, or many others match better. It was not compared any further.",
    },
    RELEVANCE: {
      passed: "It is relevant enough.",
      failed: "It has too little to do with the question.",
    },
  } satisfies Record<AbsenceReason, { passed: string; failed: string }>,
  recordedLater: "It was recorded after the point in time that this page shows.",
  isHit: (rank: number) => `It is hit ${rank}.`,
  isCandidate: (rank: number, relevance: string) =>
    `It would be number ${rank}, with a relevance of ${relevance}.`,

  signal: "Signal",
  rank: "Rank",
  raw: "Score",
  normalized: "Standardized",
  weight: "Weight",
  share: "Points",
  total: "Total",
  scoresHint:
    "Each signal compares all candidates. Its standardized score is the number of standard deviations above their mean; times the weight, these are the points that count.",
  signals: {
    TEXT: ["Words", "How well its words match those of the question (BM25)."],
    STREAM: ["Conversation", "The best match of words in the same stream (BM25)."],
    VECTOR: ["Meaning", "How similar its meaning is, whatever the words (cosine of the embeddings)."],
    VECTOR_CONTEXT: [
      "Context",
      "How similar the meaning is together with what was said right before and after.",
    ],
    SECTION: ["Whole section", "How many of the words its whole section and its folders' names have."],
    GRAPH: ["Connections", "How closely it is connected to the chosen items."],
    HOP: ["Second hop", "A better hit leads to it, and it answers the rest of the question."],
    ORIGIN: [
      "First hop",
      "It is where an answer begins: it has much of the question, or its document's subject is named.",
    ],
    AUTHOR: ["Author", "The question names who said it."],
    TIME: ["Time", "It was said at the time that the question names."],
    MENTIONED_TIME: ["Time in text", "It mentions the time that the question names."],
    IDENTIFIER: ["Exact code", "It has a code of the question, such as BK-65480."],
    ANY_TIME: ["Names a time", "The question asks for a time, and it names one."],
    NAMES: ["Names", "It names people, places or things, so it tells more."],
    OWN: ["Your own", "It keeps its place among what others have shared."],
    ANSWER: ["Answers", "It answers what was said before it, which matches."],
    IMPORTANCE: ["Importance", "How important it is."],
    RECENCY: ["Recency", "How new it is, compared with the newest candidate."],
    USE: ["Use", "How much it was cited and found lately."],
    LENGTH: ["Length", "It is long, so one of its passages is likely to match by chance."],
    QUESTION: ["Asks itself", "It is a question itself, so it is less likely to be an answer."],
  } satisfies Record<ScoreSignal, [name: string, meaning: string]>,
} as const;
