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
  themeSize: (count: number) => `${count} ${count === 1 ? "memory" : "memories"}`,
  all: (count: number) => `All ${count.toLocaleString()}`,

  tour: {
    title: "Things to try",
    introduction:
      "This example is a shop for camping equipment. Its products, suppliers and orders are a typed graph, " +
      "to which MemQL has linked the shop's handbook and its customers' chats.",
    ask: {
      title: "Ask across two documents",
      detail: (question: string) =>
        `“${question}” One page of the handbook names the team, and another its leader.`,
    },
    query: {
      title: "Follow complaints to suppliers",
      detail:
        "One query finds messages by meaning and words, and walks to the products that they name and on to who made them.",
    },
    outdated: {
      title: "Trace an outdated answer",
      detail:
        "The assistant told Elin that she has 30 days to return a mat. The policy that it cited now says 14.",
    },
    graphql: {
      title: "Find low stock with GraphQL",
      detail:
        "The shop's types have an API of their own. One operation lists what runs out, and who supplies it.",
    },
  },

  empty: (tenant: string) => `Nothing has been recorded in “${tenant}” yet.`,
  emptyHint: "Record a first event. This page shows it as soon as it is there.",
  languages: "Languages",
  copy: "Copy",
  copied: "Copied",
  importFile: "Or import chats, notes or tables that you have.",
  example: "Or look around in example data, the graph, handbook and chats of a small shop:",
  exampleCommand: (command: string) => `${command} serve --demo`,
} as const;
