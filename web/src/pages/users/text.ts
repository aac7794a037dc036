import type { ContextLineReason } from "../../api/operations";

const counted = (count: number, noun: string) => `${count.toLocaleString()} ${noun}${count === 1 ? "" : "s"}`;

export const text = {
  title: "Users",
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

  export: "Export",
  exportTitle: (id: string) => `Export the data of ${id}`,
  exportHint:
    "The file has the items of this user and those of the organization, with their history, as lines of JSON.",
  erase: "Erase…",
  eraseTitle: (id: string) => `Erase everything of ${id}`,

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

  profile: "Profile",
  noProfile: "No facts about this user are known.",
  doubted: "May be outdated",
  ended: "No longer true",
  latest: "New and corrected facts",
  saidLater: "Possibly outdated. Said",
  until: "until",
  forgotten: "Forgotten",
  correctedFrom: "Corrected from:",
  outdatedAnswers: "Outdated answers",
  answers: "Answers",
  conversations: "Conversations",
  messages: (count: number) => counted(count, "message"),
  more: (count: number) => `Show more of ${count.toLocaleString()}`,
} as const;
