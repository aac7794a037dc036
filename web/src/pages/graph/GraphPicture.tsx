import { useMemo } from "react";
import { Picture } from "../../drawing/Picture";
import type { GraphCanvasProps } from "./GraphCanvas";
import { toPictureGraph } from "./pictureGraph";
import { text } from "./text";

/** A small graph, drawn as the result of a query is. `GraphCanvas` draws the large ones. */
export function GraphPicture({
  graph,
  colors,
  hasFacts,
  selected,
  marked,
  onSelect,
  onSelectPair,
  onMove,
  onOpen,
  children,
}: GraphCanvasProps & { hasFacts: boolean }) {
  const picture = useMemo(() => toPictureGraph(graph, colors, hasFacts), [graph, colors, hasFacts]);
  const current = graph.nodes.find(({ id }) => id === selected);
  const findRelation = (id: string | undefined) => picture.relations.find((relation) => relation.id === id);

  function select(id: string | undefined) {
    const relation = findRelation(id);
    if (!relation) onSelect(id);
    // An arrow has no panel. That of its start lists it.
    else if (!relation.isLine) onSelect(relation.source);
    else if (relation.target === selected) onSelectPair?.(relation.target, relation.source);
    else onSelectPair?.(relation.source, relation.target);
  }

  return (
    <Picture
      label={text.canvas(graph.nodes.length)}
      graph={picture}
      keys={text.keys}
      skipsRelations
      selected={selected}
      marked={marked}
      onSelect={select}
      onMove={onMove}
      onOpen={(id) => {
        if (!findRelation(id)) onOpen(id);
      }}
    >
      <p role="status" className="visually-hidden">
        {current && text.selected(current)}
      </p>
      {children}
    </Picture>
  );
}
