import { PLAIN_KIND } from "../domain/kinds";

/** Return the label by which a node is coloured: its kind, or the first label of a plain node, if it has one. */
export const mainLabel = (kind: string, firstLabel: unknown) =>
  kind !== PLAIN_KIND ? kind : typeof firstLabel === "string" ? firstLabel : "";

/** Kinds whose captions are sentences. */
const CARD_KINDS = [
  "Event",
  "Memory",
  "Fact",
  "Insight",
  "Goal",
  "Task",
  "Proposal",
  "AgentAnswer",
  "AgentCall",
];
/** Nodes up to which they are circles. Cards need less space, so more of them can be read. */
export const MAX_CIRCLES = 16;

/** Return whether a node of this kind is drawn as a card, in a picture with so many nodes. */
export const isCard = (kind: string, nodeCount: number) =>
  nodeCount > MAX_CIRCLES || CARD_KINDS.includes(kind);
