import type { ContextLineReason } from "../../api/operations";

const counted = (count: number, noun: string) => `${count.toLocaleString()} ${noun}${count === 1 ? "" : "s"}`;

export const text = {
  title: "Users",
  ownTitle: "Your memory",
  find: "Find by name or ID",
  count: (shown: number, total: number) =>
    shown < total
      ? `The latest ${shown} of ${counted(total, "user")}. Search to find the others.`
      : counted(total, "user"),
  empty: "Users appear here once they have private messages or memories, as after `db.user(id).add(…)`.",
  serviceHint: "The key of a service can't list users. Enter a whole ID.",
  open: (id: string) => `Open ${id}`,
  notPermitted: "You don't act for this user.",
  unknown: "Nothing private is known about this user.",
  timeZone: (name: string) => `Days and due dates are those of ${name}.`,

  graph: "Graph",
  export: "Export",
  exportTitle: (id: string) => `Export the data of ${id}`,
  exportHint:
    "The file has the items of this user and those of the organization, with their history, as lines of JSON.",
  erase: "Erase…",
  eraseTitle: (id: string) => `Erase everything of ${id}`,

  pinned: "In every prompt",
  pinnedHint: "The agent is told this whatever the request. What you unpin is still used when it matters.",
  nonePinned: "Nothing is pinned. The agent is told only what matters to each request.",
  pinsFull: (limit: number) =>
    `A prompt gets at most ${counted(limit, "pinned line")}. Unpin one to add another.`,
  addNote: "Add an instruction or note…",
  addNoteTitle: "Add to every prompt",
  noteText: "Instruction or note",
  noteHint: "For example: “Answer in German.” or “I need step-free access.”",
  notes: "Notes",

  context: "What the agent gets",
  request: "Request of the user",
  show: "Show context",
  contextHint: "Type a request to see the text for the prompt. Looking doesn't count as use.",
  space: "At most",
  tokens: (count: number) => counted(count, "token"),
  size: (tokens: number, omitted: number) =>
    `About ${counted(tokens, "token")}` + (omitted ? `; no space for ${counted(omitted, "more hit")}.` : "."),
  noContext: "The agent gets nothing for this request.",
  reasons: {
    ALWAYS: "Holds for any request",
    MATCH: "Matches the request",
    LATER: "Said later than",
    NEEDED: "Needed to understand",
  } satisfies Record<ContextLineReason, string>,
  labels: (names: readonly string[]) => `. Labels: ${names.join(", ")}`,
  source: "Source",
  line: (label: string) => `line ${label}`,

  computed: (count: number) => `Computed from ${counted(count, "item")}`,
  query: "Query",

  work: { Task: "Tasks and appointments", Goal: "Goals" },
  noneOpen: "Nothing is open.",
  finished: (count: number) => `${count.toLocaleString()} finished`,
  finish: { action: "Finish", done: "Marked as done." },
  reopen: { action: "Reopen", done: "Reopened." },
  appointment: "appointment",
  due: "due",
  mayHaveEnded: "May have ended. Said",
  speaker: (name: string) => `(${name})`,
  sources: (count: number, isDerived: boolean) =>
    `${isDerived ? "Derived from" : "From"} ${counted(count, "message")}`,
  target: (amount: string, period: string | null, isMaximum: boolean) =>
    `Dashed line: ${isMaximum ? "at most " : ""}${amount}${period ? ` a ${period}` : ""}. Only amounts that were mentioned count.`,
  since: (day: string) => `since ${day}`,
  noAmounts: "none",
  periodStates: { over: "over", met: "reached" },
  amounts: "Recent amounts",
  threads: "Threads",
  lastSaid: "last said",

  addFact: "Add a fact…",
  addFactTitle: (id: string) => `Add a fact about ${id}`,
  add: "Add",
  added: "Added.",
  predicate: "The user",
  predicates: {
    lives_in: "lives in",
    comes_from: "comes from",
    works_at: "works at",
    works_as: "works as",
    allergic_to: "is allergic to",
    diagnosed_with: "was diagnosed with",
    partner: "has the partner",
    likes: "likes",
    dislikes: "dislikes",
    speaks: "speaks",
    plans: "plans",
    has: "has",
    is: "is",
  },
  object: "What or whom",

  profile: "Profile",
  earlier: "Earlier",
  noProfile: "No facts about this user are known.",
  doubted: "May be outdated",
  ended: "No longer true",
  latest: "New and corrected facts",
  saidLater: "Possibly outdated. Said",
  until: "until",
  forgotten: "Forgotten",
  correctedSince: "Corrected since the user said:",
  correctedFrom: "Corrected from:",
  outdatedAnswers: "Outdated answers",
  answers: "Answers",
  conversations: "Conversations",
  messages: (count: number) => counted(count, "message"),
  more: (count: number) => `Show more of ${count.toLocaleString()}`,
} as const;
