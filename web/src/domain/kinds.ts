import type { ItemSummaryFragment } from "../api/operations";
import { formatCall } from "./calls";
import { CLAIM_KIND, describeStatement, readStatement } from "./claims";
import { plainText } from "./markdown";
import { isSection, sectionText } from "./sections";

interface KindStyle {
  plural: string;
  /** The word for one item, if it isn't the name of the kind. */
  singular?: string;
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
  AgentAnswer: { plural: "Answers", singular: "Answer", letter: "A", color: "--kind-other" },
  AgentCall: { plural: "Calls", singular: "Call", letter: "C", color: "--kind-other" },
  GrantResponse: { plural: "Responses to grants", letter: "B", color: "--kind-other" },
  AccessGrant: { plural: "Grants", letter: "H", color: "--kind-other" },
  SavedQuery: { plural: "Saved queries", letter: "Q", color: "--kind-other" },
  RetentionRule: { plural: "Retention rules", letter: "L", color: "--kind-other" },
  ConsolidationRun: { plural: "Consolidation runs", letter: "R", color: "--kind-other" },
};

/** Built-in kinds that hold what a language model has read. No page offers them. */
const MODEL_KINDS = ["ModelReading", CLAIM_KIND];

/** Return how a kind is shown. Kinds that a tenant declares itself share one colour. */
export function kindStyle(kind: string): KindStyle {
  const style = Object.hasOwn(KINDS, kind) ? KINDS[kind] : undefined;
  return style ?? { plural: kind, letter: kind.charAt(0).toUpperCase(), color: "--kind-other" };
}

/** Return whether the items of a kind are the tenant's own data: plain nodes, or of a kind that it declared. */
export function isOwnKind(kind: string | undefined): boolean {
  return (
    kind !== undefined && (kind === PLAIN_KIND || !(Object.hasOwn(KINDS, kind) || MODEL_KINDS.includes(kind)))
  );
}

/** Return the words that follow a number of items. The plural of a tenant's own label is unknown, so "nodes" has it. */
export function countedKind(kind: string, count: number): string {
  if (!Object.hasOwn(KINDS, kind)) return `${kind} ${count === 1 ? "node" : "nodes"}`;
  const { singular = kind, plural } = kindStyle(kind);
  return count === 1 ? singular : plural;
}

/** Return what an item is to its reader: its kind, but the labels of a plain node. */
export function typeName({ kind, labels }: { kind: string; labels?: readonly string[] }): string {
  return (kind === PLAIN_KIND && labels?.join(":")) || kind;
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
    itemText(item) ||
    (item.__typename === "Event" ? "Event without words" : "")
  );
}

/** Return the text of an item as people read it: that of a document's section has no Markdown. */
export function itemText(item: ItemSummaryFragment): string {
  const text = storedText(item);
  if (!isSection(item)) return text;
  return item.__typename === "Memory" ? sectionText(text) : plainText(text);
}

/** Return the text of an item, to which the offsets of passages refer; its id if it has none. */
export function storedText(item: ItemSummaryFragment): string {
  if (item.erased) return "Erased";
  switch (item.__typename) {
    case "Event":
    case "AgentAnswer":
      return item.content ?? item.id;
    case "AgentCall":
      return formatCall(item);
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
      return item.kind === CLAIM_KIND ? describeStatement(readStatement(item)) : ownTitle(item);
    default:
      return item.id;
  }
}

/** Return the user whose private item this is. A shared one says who shared it instead, and the server is no user. */
export function privateOwner({ domain, owner, sharedBy }: ItemSummaryFragment): string | undefined {
  return domain === "ORGANIZATION" || sharedBy || owner.startsWith("memql:") ? undefined : owner;
}

const UUID = /^([\da-f]{8})-[\da-f-]{27}$/i;

type OwnItem = Extract<ItemSummaryFragment, { __typename: "CustomItem" }>;

/** Return the property that the server has chosen as the caption of a node of the tenant's own. */
export function titleProperty(item: OwnItem): { name: string; value: string; isKey: boolean } | undefined {
  const { captionProperty: name, isCaptionKey: isKey } = item;
  if (!name) return undefined;
  const value = (item.properties as Record<string, unknown>)[name];
  // Any other number would look like a key.
  const isTitle = typeof value === "string" || (isKey && typeof value === "number");
  return isTitle ? { name, value: String(value), isKey } : undefined;
}

/** Return `Chai` for a node with a name, `Order 10248` for one with a key, and else its type with the end of its ID. */
function ownTitle(item: OwnItem): string {
  const property = titleProperty(item);
  if (!property) return `${typeName(item)} …${item.id.slice(-6)}`;
  return property.isKey ? `${typeName(item)} ${property.value.replace(UUID, "$1")}` : property.value;
}
