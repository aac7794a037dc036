import type { ItemSummaryFragment } from "../api/operations";

interface KindStyle {
  plural: string;
  /** One letter, since colour alone doesn't tell kinds apart. */
  letter: string;
  /** Name of the custom property with the colour. */
  color: string;
}

/** The kind of the nodes that CREATE and MERGE make with labels of their own. */
export const PLAIN_KIND = "Plain node";

/** The built-in kinds of items, in the order of the data's way through MemQL. */
export const KINDS: Readonly<Record<string, KindStyle>> = {
  Stream: { plural: "Streams", letter: "S", color: "--kind-stream" },
  Event: { plural: "Events", letter: "E", color: "--kind-event" },
  Memory: { plural: "Memories", letter: "M", color: "--kind-memory" },
  Fact: { plural: "Facts", letter: "F", color: "--kind-fact" },
  Entity: { plural: "Entities", letter: "N", color: "--kind-entity" },
  Insight: { plural: "Insights", letter: "I", color: "--kind-insight" },
  Goal: { plural: "Goals", letter: "G", color: "--kind-goal" },
  Task: { plural: "Tasks", letter: "T", color: "--kind-task" },
  Proposal: { plural: "Proposals", letter: "P", color: "--kind-proposal" },
  [PLAIN_KIND]: { plural: "Plain nodes", letter: "O", color: "--kind-other" },
  AgentAnswer: { plural: "Answers", letter: "A", color: "--kind-other" },
  GrantResponse: { plural: "Responses to grants", letter: "B", color: "--kind-other" },
  AccessGrant: { plural: "Grants", letter: "H", color: "--kind-other" },
  SavedQuery: { plural: "Saved queries", letter: "Q", color: "--kind-other" },
  RetentionRule: { plural: "Retention rules", letter: "L", color: "--kind-other" },
  ConsolidationRun: { plural: "Consolidation runs", letter: "R", color: "--kind-other" },
};

/** Return how a kind is shown. Kinds that a tenant declares itself share one colour. */
export function kindStyle(kind: string): KindStyle {
  return KINDS[kind] ?? { plural: kind, letter: kind.charAt(0).toUpperCase(), color: "--kind-other" };
}

/** The categories of insights that stand for one sentence each. They are many, and their text says more than their title. */
export const SENTENCE_CATEGORIES: string[] = ["amount", "statement"];

export function isStatement(item: ItemSummaryFragment): boolean {
  return item.__typename === "Insight" && item.category === "statement";
}

/** Return what stands for an item in lists: the title of a theme or thread, else its text. */
export function itemTitle(item: ItemSummaryFragment): string {
  return (
    (item.__typename === "Insight" && !SENTENCE_CATEGORIES.includes(item.category ?? "") && item.title) ||
    itemText(item)
  );
}

/** Return the text of an item; its id if it has none. */
export function itemText(item: ItemSummaryFragment): string {
  if (item.erased) return "Erased";
  switch (item.__typename) {
    case "Event":
    case "AgentAnswer":
      return item.content ?? item.id;
    case "Memory":
    case "Fact":
    case "Insight":
    case "Proposal":
      return item.text ?? item.id;
    case "Entity":
    case "SavedQuery":
    case "RetentionRule":
      return item.name ?? item.id;
    case "GrantResponse":
      return item.blockedOwner ? `Block of ${item.blockedOwner}` : "Acceptance of a grant";
    case "AccessGrant":
      return item.name ?? `Grant to ${item.recipient ?? "the organization"}`;
    case "Stream":
      return item.name ?? item.externalKey ?? item.id;
    case "Goal":
    case "Task":
      return item.title ?? item.id;
    case "CustomItem":
      return mainText(item.properties) ?? item.id;
    default:
      return item.id;
  }
}

/** Return the user whose private item this is. A shared one says who shared it instead, and the server is no user. */
export function privateOwner({ domain, owner, sharedBy }: ItemSummaryFragment): string | undefined {
  return domain === "ORGANIZATION" || sharedBy || owner.startsWith("memql:") ? undefined : owner;
}

/** Return the property that says most about an item of a kind that the tenant declared. */
function mainText(properties: unknown): string | undefined {
  const texts = Object.entries(properties as Record<string, unknown>).filter(
    (entry): entry is [string, string] => typeof entry[1] === "string" && entry[1] !== "",
  );
  const named = texts.find(([name]) => ["text", "title", "name"].includes(name));
  return (named ?? texts.find(([name]) => /(name|title)$/i.test(name)) ?? texts[0])?.[1];
}
