import { useState } from "react";
import type { GraphViewQuery } from "../../api/operations";
import { mainLabel } from "../../drawing/labels";
import { NodeMark } from "../../drawing/LabelTag";
import { Button } from "../../ui/Button";
import { TextField } from "../../ui/Field";
import { findPartners } from "./edges";
import styles from "./graph.module.css";
import { Partners } from "./Partners";
import { text } from "./text";

const PAGE = 100;

interface GraphTableProps {
  graph: GraphViewQuery["graph"];
  /** Whether the relations have names, as facts do, which the table then lists. */
  hasNamedRelations: boolean;
  selected?: string;
  onSelect: (id: string) => void;
  onSelectPair?: (id: string, other: string) => void;
}

/** The items of the graph as a table, the most connected ones first. */
export function GraphTable({ graph, hasNamedRelations, selected, onSelect, onSelectPair }: GraphTableProps) {
  const [query, setQuery] = useState("");
  const [length, setLength] = useState(PAGE);
  const hasCoMentions = graph.coMentions.length > 0;
  const words = query.toLowerCase();
  const nodes = graph.nodes
    .filter((node) => node.label.toLowerCase().includes(words))
    .sort((a, b) => b.degree - a.degree);
  return (
    <div className={styles.table}>
      <TextField label={text.find} value={query} onChange={setQuery} type="search" />
      <table>
        <thead>
          <tr>
            <th>{text.columns.kind}</th>
            <th>{text.columns.label}</th>
            <th>{text.columns.degree}</th>
            <th>{hasNamedRelations ? text.columns.facts : text.columns.theme}</th>
            {hasCoMentions && <th>{text.partners}</th>}
          </tr>
        </thead>
        <tbody>
          {nodes.slice(0, length).map((node) => (
            <tr key={node.id} aria-selected={node.id === selected}>
              <td>
                <NodeMark label={mainLabel(node.kind, node.category)} />
              </td>
              <td>
                <button type="button" onClick={() => onSelect(node.id)}>
                  {node.label || node.id}
                </button>
              </td>
              <td>{node.degree.toLocaleString()}</td>
              <td>
                {hasNamedRelations ? describeFacts(graph, node.id) : graph.themes[node.theme ?? -1]?.label}
              </td>
              {hasCoMentions && (
                <td>
                  <Partners
                    partners={findPartners(graph, node.id)}
                    onSelect={(other) => onSelectPair?.(node.id, other)}
                  />
                </td>
              )}
            </tr>
          ))}
        </tbody>
      </table>
      {nodes.length > length && <Button onPress={() => setLength(length + PAGE)}>{text.more}</Button>}
    </div>
  );
}

/** Return the relations that start at an entity in words: "works at Norvik; sister Mina". */
function describeFacts({ nodes, relations }: GraphViewQuery["graph"], id: string): string {
  return relations
    .filter(({ source }) => nodes[source]?.id === id)
    .map(({ label, target }) => [label, nodes[target]?.label].join(" "))
    .join("; ");
}
