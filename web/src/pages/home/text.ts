import type { Period } from "../../domain/growth";

export const text = {
  title: "Home",
  holds: "What is in this tenant",
  consolidated: "The memories are up to date with all events.",
  pending: (count: number) =>
    `${count.toLocaleString()} ${count === 1 ? "event is" : "events are"} waiting to become memories.`,
  problem: "New events don't become memories at the moment:",
  growth: { day: "Events per day", week: "Events per week", month: "Events per month" } satisfies Record<
    Period,
    string
  >,
  latest: "Latest memories",
  saidTo: (role: string, user: string) => `${role} to ${user}`,
  users: "Users",
  facts: "New facts",
  outdated: "Outdated answers",
  work: "Open goals and tasks",
  overdue: "overdue",
  due: "due",
  proposals: (count: number) =>
    `${count} ${count === 1 ? "proposal waits" : "proposals wait"} for a decision`,
  review: "Review",
  insights: "New insights",
  themes: "Themes and threads",
  themeSize: (count: number) => `${count} memories`,
  all: (count: number) => `All ${count.toLocaleString()}`,

  empty: (tenant: string) => `Nothing has been recorded in “${tenant}” yet.`,
  emptyHint: "Record a first event. This page shows it as soon as it is there.",
  languages: "Languages",
  copy: "Copy",
  copied: "Copied",
  importFile: "Or import chats, notes or tables that you have.",
  example: "Or look around in example data, the records of a small railway:",
  exampleCommand: (command: string) => `${command} serve --demo`,
} as const;
