import { useMemo, useState } from "react";
import type { GraphSchema } from "../../domain/graphSchema";
import { Picture } from "../../drawing/Picture";
import { MAX_DIAGRAM_LABELS, toSchemaGraph } from "../../drawing/schemaGraph";
import { useGraphSchema } from "../../drawing/useGraphSchema";
import { Button } from "../../ui/Button";
import { Empty, Loaded } from "../../ui/States";
import styles from "./graph.module.css";
import type { GraphSearch } from "./search";
import { text } from "./text";

interface SchemaViewProps {
  /** Show the first nodes of a label, or the first relations between two labels. */
  onOpen: (sample: Pick<GraphSearch, "label" | "relation" | "targetLabel">) => void;
}

/** The labels and the relations between them, with their counts: the way into a graph that is too large to draw. */
export function SchemaView({ onOpen }: SchemaViewProps) {
  const read = useGraphSchema();
  return (
    <Loaded read={read} lines={12}>
      {(schema) =>
        schema.labels.length === 0 ? (
          <Empty title={text.empty}>
            <p>{text.noNodesHint}</p>
          </Empty>
        ) : (
          <SchemaPicture schema={schema} onOpen={onOpen} onRecount={() => void read.refetch()} />
        )
      }
    </Loaded>
  );
}

function SchemaPicture({
  schema,
  onOpen,
  onRecount,
}: SchemaViewProps & { schema: GraphSchema; onRecount: () => void }) {
  const [selected, setSelected] = useState<string>();
  const graph = useMemo(() => toSchemaGraph(schema, { hasCounts: true }), [schema]);

  function open(id: string | undefined) {
    const node = graph.nodes.find((each) => each.id === id);
    if (node) onOpen({ label: node.label });

    const relation = graph.relations.find((each) => each.id === id)?.entry;
    if (relation) onOpen({ label: relation.source, relation: relation.name, targetLabel: relation.target });
  }

  return (
    <>
      <div className={styles.content}>
        <Picture
          key={graph.nodes.length + graph.relations.length}
          label={text.schemaPicture}
          graph={graph}
          keys={text.schemaKeys}
          selected={selected}
          onSelect={open}
          onMove={setSelected}
          onOpen={open}
        />
      </div>
      <footer className={styles.legend}>
        <span>{text.schemaHint}</span>
        {graph.isCut && <span>{text.firstLabels(MAX_DIAGRAM_LABELS)}</span>}
        <span className={styles.size}>
          <Button emphasis="quiet" onPress={onRecount}>
            {text.recount}
          </Button>
        </span>
      </footer>
    </>
  );
}
