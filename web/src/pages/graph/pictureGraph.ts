import type { GraphViewQuery } from "../../api/operations";
import { isCard, mainLabel, MAX_CIRCLES } from "../../drawing/labels";
import type { PictureNode, PictureRelation } from "../../drawing/shapes";
import { mergeRelations, shorten } from "./edges";
import { text } from "./text";

type Graph = GraphViewQuery["graph"];

/** Nodes up to which their captions can still be read when all are on the screen. More are drawn as dots. */
export const MAX_PICTURE_NODES = 100;
const MAX_PICTURE_RELATIONS = 300;

export function fitsPicture({ nodes, relations, coMentions }: Graph): boolean {
  return nodes.length <= MAX_PICTURE_NODES && relations.length + coMentions.length <= MAX_PICTURE_RELATIONS;
}

/** Return a graph in the form in which the page Query draws its results. `colors` has one for each node. */
export function toPictureGraph(graph: Graph, colors: readonly string[], hasFacts = false) {
  // Entities are loosely connected. The picture's own layout would scatter them, and make their captions too small.
  const keepsPlaces = hasFacts && graph.nodes.length > MAX_CIRCLES;
  const nodes = graph.nodes.map(({ id, kind, category, label, x, y }, index): PictureNode => ({
    id,
    label: mainLabel(kind, category),
    caption: label || id,
    color: colors[index],
    evenPlace: keepsPlaces ? { x, y: -y } : undefined,
    isCard: isCard(kind, graph.nodes.length),
  }));

  function connect(prefix: string, ends: { source: number; target: number }) {
    const source = nodes[ends.source]?.id ?? "";
    const target = nodes[ends.target]?.id ?? "";
    return { id: `${prefix} ${source} ${target}`, source, target };
  }

  const named = graph.relations.map((relation) => ({ ...relation, label: relation.label ?? relation.kind }));
  const arrows = mergeRelations(named).map((relation): PictureRelation => ({
    ...connect("arrow", relation),
    kind: shorten(relation.label ?? ""),
  }));
  const lines = graph.coMentions.map((pair): PictureRelation => ({
    ...connect("line", pair),
    kind: text.lines.coMention,
    isLine: true,
  }));
  return { nodes, relations: [...lines, ...arrows] };
}
