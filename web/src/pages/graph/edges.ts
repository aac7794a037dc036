import type { GraphViewQuery } from "../../api/operations";

type Relation = Pick<GraphViewQuery["graph"]["relations"][number], "source" | "target" | "weight" | "label">;

/** Facts that the label of an edge names. */
const MAX_NAMED_FACTS = 2;

/** Return one edge for all relations from a node to another, since they would lie on each other. */
export function mergeRelations(relations: readonly Relation[]): Relation[] {
  const groups = new Map<string, { first: Relation; labels: Set<string> }>();
  for (const relation of relations) {
    const key = `${String(relation.source)} ${String(relation.target)}`;
    const group = groups.get(key) ?? { first: relation, labels: new Set() };
    if (relation.label) group.labels.add(relation.label);
    groups.set(key, group);
  }
  return [...groups.values()].map(({ first, labels }) => {
    const more = labels.size > MAX_NAMED_FACTS ? ` +${String(labels.size - MAX_NAMED_FACTS)}` : "";
    return { ...first, label: [...labels].slice(0, MAX_NAMED_FACTS).join(", ") + more };
  });
}
