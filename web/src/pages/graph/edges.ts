import type { GraphViewQuery } from "../../api/operations";

type Graph = GraphViewQuery["graph"];
export type GraphNode = Graph["nodes"][number];
export interface Point {
  x: number;
  y: number;
}
type Relation = Pick<Graph["relations"][number], "source" | "target" | "weight" | "label">;

/** Facts that the label of an edge names. */
const MAX_NAMED_FACTS = 2;
const MAX_LABEL = 40;

export function shorten(label: string): string {
  return label.length > MAX_LABEL ? `${label.slice(0, MAX_LABEL).trimEnd()}…` : label;
}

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

/** Return the entities with which one is named together in the picture, the strongest first. */
export function findPartners({ nodes, coMentions }: Graph, id: string | undefined): GraphNode[] {
  const index = nodes.findIndex((node) => node.id === id);
  return coMentions.flatMap(
    ({ source, target }) => nodes[source === index ? target : target === index ? source : -1] ?? [],
  );
}

/** Return the distance of a point from the line between two others. */
export function distanceToLine(point: Point, start: Point, end: Point): number {
  const [dx, dy] = [end.x - start.x, end.y - start.y];
  const along = ((point.x - start.x) * dx + (point.y - start.y) * dy) / (dx * dx + dy * dy || 1);
  const share = Math.min(Math.max(along, 0), 1);
  return Math.hypot(start.x + share * dx - point.x, start.y + share * dy - point.y);
}
