import { relationQuery, nodeQuery, type GraphSchema } from "../domain/graphSchema";
import { isOwnKind } from "../domain/kinds";
import { text } from "./text";

export const MAX_DIAGRAM_LABELS = 40;

/** Return which labels are joined by which relations, for a picture. If the tenant has labels of its own, it has these
 * and what they are joined to. The ID of a node or an arrow is a query for its first examples. */
export function toSchemaGraph(schema: GraphSchema, { hasCounts }: { hasCounts: boolean }) {
  const describe = (name: string, count: number) => (hasCounts ? text.counted(name, count) : name);
  const hasOwn = schema.labels.some(({ name }) => isOwnKind(name));

  const relations = schema.relations
    .filter(({ source, target }) => !hasOwn || isOwnKind(source) || isOwnKind(target))
    .map((entry) => ({
      id: relationQuery(entry),
      kind: describe(entry.name, entry.count),
      source: nodeQuery(entry.source),
      target: nodeQuery(entry.target),
      entry,
    }));

  const joinedLabels = new Set(relations.flatMap(({ entry }) => [entry.source, entry.target]));
  const nodes = schema.labels
    .filter(({ name }) => !hasOwn || isOwnKind(name) || joinedLabels.has(name))
    .map(({ name, count }) => ({
      id: nodeQuery(name),
      label: name,
      caption: describe(name || "()", count),
      isCard: true,
    }));

  return { nodes: nodes.slice(0, MAX_DIAGRAM_LABELS), relations, isCut: nodes.length > MAX_DIAGRAM_LABELS };
}
