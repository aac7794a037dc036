/** Claims: what a language model has read in one sentence about a typed node. */

import type { ItemFilter, ShownClaimFragment } from "../api/operations";
import { formatProperty, propertyLabel } from "./properties";
import { relationLabel } from "./relationLabel";

export const CLAIM_KIND = "ModelClaim";

/** The properties of a claim. For a relation, `property` is its type and `value` the name of its far end. */
export interface Statement {
  category?: "name" | "alias" | "value" | "member" | "relation" | "end";
  subject?: string;
  property?: string;
  direction?: "in" | "out";
  value?: unknown;
  negated?: boolean;
  sentence?: string;
  /** The properties of a relation, as JSON. */
  details?: string;
  object_key?: string;
}

export function readStatement(claim: { properties: unknown }): Statement {
  return claim.properties as Statement;
}

/** Return `Founded` for a property, and `Based in →` or `← Owns` for a relation, as its subject sees it. */
export function describeField({ category, property, direction }: Statement): string {
  if (category === "end") return "Exists";
  if (category !== "relation") return propertyLabel(property ?? "name");
  const label = relationLabel(property ?? "");
  return direction === "in" ? `← ${label}` : `${label} →`;
}

/** Return `Norvik: Founded 1993`, which stands for a claim in lists. */
export function describeStatement(statement: Statement): string {
  const { category, subject, negated, value } = statement;
  const ending = negated || category === "end" ? "no longer" : "";
  const words = [describeField(statement), ending, formatProperty(value)].filter(Boolean).join(" ");
  return subject ? `${subject}: ${words}` : words;
}

/** Return the condition for the claims of which a node is the subject, or the far end of a relation. */
export function selectClaimsOf(node: string): ItemFilter {
  return {
    relations: { kinds: ["SUBJECT", "OBJECT"], direction: "OUT", some: { other: { id: { eq: node } } } },
  };
}

/** Return the condition for the claims of a node about one property or type of relation. */
export function selectClaimsAbout(node: string, property: string): ItemFilter {
  return { ...selectClaimsOf(node), properties: [{ name: "property", string: { eq: property } }] };
}

/** Return the condition for the claims from the sections of a document. */
export function selectClaimsFrom(document: string): ItemFilter {
  return {
    relations: { kinds: ["DERIVED_FROM"], direction: "OUT", some: { other: { stream: { id: document } } } },
  };
}

/** Return whether any claim leads to a node. */
export function hasClaims(item: { relationCounts: readonly { otherKind: string }[] }): boolean {
  return item.relationCounts.some(({ otherKind }) => otherKind === CLAIM_KIND);
}

export function findEnd(claim: ShownClaimFragment, kind: "SUBJECT" | "OBJECT") {
  return claim.ends.nodes.find((end) => end.kind === kind);
}

/** Return whether a claim lacks a node: its subject, or the far end of the relation that it tells. */
export function isWaiting(claim: ShownClaimFragment): boolean {
  const { category, negated } = readStatement(claim);
  return !findEnd(claim, "SUBJECT") || (category === "relation" && !negated && !findEnd(claim, "OBJECT"));
}

/** The node on whose page claims are shown. */
export interface ClaimedNode {
  id: string;
  properties: unknown;
  relationCounts: readonly { kind: string; direction: string }[];
}

export type ClaimState = "waits" | "agrees" | "overruled" | "overruledByPerson";

/** Return how a claim stands. Whether it agrees is known only with the `node` for which it was read. */
export function judgeClaim(claim: ShownClaimFragment, node?: ClaimedNode): ClaimState | undefined {
  if (isWaiting(claim)) return "waits";
  if (!node) return undefined;
  if (hasValue(claim, node) !== Boolean(readStatement(claim).negated)) return "agrees";
  return findEnd(claim, "SUBJECT")?.weight === 0 ? "overruledByPerson" : "overruled";
}

/** Return whether a node has the value of a claim; any value if the claim names none. */
function hasValue(claim: ShownClaimFragment, node: ClaimedNode): boolean {
  const { category, property = "", value } = readStatement(claim);
  if (category === "relation") return hasRelation(claim, node);
  // A text may call a thing by any of its names, so that never disagrees.
  if (category === "name" || category === "end") return category === "name";

  const stored = [(node.properties as Record<string, unknown>)[property] ?? []].flat();
  const fold = (each: unknown) => formatProperty(each).toLowerCase();
  return stored.some((each) => value === undefined || fold(each) === fold(value));
}

function hasRelation(claim: ShownClaimFragment, node: ClaimedNode): boolean {
  const { property, direction, object_key: objectKey } = readStatement(claim);
  const isSubject = findEnd(claim, "SUBJECT")?.target.id === node.id;
  const isOut = (direction !== "in") === isSubject;
  if (isSubject && !objectKey)
    return node.relationCounts.some((each) => each.kind === property && (each.direction === "OUT") === isOut);

  const relations = findEnd(claim, isSubject ? "OBJECT" : "SUBJECT")?.target.toNode?.nodes ?? [];
  return relations.some(({ kind, source }) => kind === property && (source.id === node.id) === isOut);
}
