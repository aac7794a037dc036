import { ChevronRight, Maximize2, RotateCw } from "lucide-react";
import { useMemo, useState } from "react";
import { useRead } from "../../../api/hooks";
import { ReadRows } from "../../../api/operations";
import { useIsInEach } from "../../../api/tenant";
import {
  matchNodes,
  matchRelations,
  nodeQuery,
  quote,
  relationQuery,
  type GraphSchema,
} from "../../../domain/graphSchema";
import { isOwnKind } from "../../../domain/kinds";
import { LabelTag } from "../../../drawing/LabelTag";
import { Picture } from "../../../drawing/Picture";
import { MAX_DIAGRAM_LABELS, toSchemaGraph } from "../../../drawing/schemaGraph";
import { useGraphSchema } from "../../../drawing/useGraphSchema";
import { useReadTime } from "../../../shell/useReadTime";
import { Button } from "../../../ui/Button";
import { Dialog } from "../../../ui/Overlay";
import { Loaded } from "../../../ui/States";
import { text } from "../text";
import styles from "./schema.module.css";

interface Actions {
  onRun: (query: string) => void;
  /** Put a text into the editor, at the cursor. */
  onInsert: (text: string) => void;
}

const MAX_LISTED = 100;

/** The labels, relations and properties that the caller sees, and a diagram of them. */
export function SchemaPanel({ onRun, onInsert }: Actions) {
  const read = useGraphSchema();
  return (
    <aside className={styles.panel} aria-label={text.schema}>
      <header>
        <h2>{text.schema}</h2>
        <Button emphasis="quiet" aria-label={text.recount} onPress={() => void read.refetch()}>
          <RotateCw size={14} aria-hidden />
        </Button>
        <Dialog
          title={text.diagram}
          trigger={
            <Button emphasis="quiet" aria-label={text.enlarge} isDisabled={!read.data?.labels.length}>
              <Maximize2 size={14} aria-hidden />
            </Button>
          }
        >
          {(close) => read.data && <Diagram schema={read.data} onRun={(query) => (close(), onRun(query))} />}
        </Dialog>
      </header>
      <Loaded read={read}>
        {(schema) =>
          schema.labels.length === 0 ? (
            <p>{text.noSchema}</p>
          ) : (
            <>
              <Diagram schema={schema} />
              <Entries
                title={text.ownLabels}
                entries={schema.labels.filter(({ name }) => isOwnKind(name))}
                onRun={onRun}
                onInsert={onInsert}
              />
              <Entries
                title={text.builtInKinds}
                entries={schema.labels.filter(({ name }) => !isOwnKind(name))}
                onRun={onRun}
                onInsert={onInsert}
              />
              <Entries title={text.relations} entries={schema.relations} onRun={onRun} onInsert={onInsert} />
            </>
          )
        }
      </Loaded>
    </aside>
  );
}

/** Which labels are joined by which relations. */
function Diagram({ schema, onRun }: { schema: GraphSchema; onRun?: Actions["onRun"] }) {
  const [selected, setSelected] = useState<string>();
  const graph = useMemo(() => toSchemaGraph(schema, { hasCounts: false }), [schema]);
  return (
    <div className={onRun ? styles.largeDiagram : styles.diagram}>
      <Picture
        key={graph.nodes.length + graph.relations.length}
        label={text.diagram}
        graph={graph}
        selected={selected}
        onSelect={onRun && setSelected}
        onOpen={onRun}
      />
      {graph.isCut && <p>{text.firstOnly(MAX_DIAGRAM_LABELS)}</p>}
      {onRun && <p>{text.diagramHint}</p>}
    </div>
  );
}

type Entry = GraphSchema["labels" | "relations"][number];

function Entries({ title, entries, ...actions }: Actions & { title: string; entries: readonly Entry[] }) {
  if (!entries.length) return null;
  return (
    <section aria-label={title}>
      <h3>{title}</h3>
      {entries.slice(0, MAX_LISTED).map((entry) => (
        <EntryRow key={"source" in entry ? relationQuery(entry) : entry.name} entry={entry} {...actions} />
      ))}
      {entries.length > MAX_LISTED && <p>{text.firstOnly(MAX_LISTED)}</p>}
    </section>
  );
}

/** A label or a relation, which unfolds to its properties. These are counted only then. */
function EntryRow({ entry, onRun, onInsert }: Actions & { entry: Entry }) {
  const [isOpen, setOpen] = useState(false);
  // Each partition has copies of the organization's items, so their counts can't be added.
  const hasCounts = !useIsInEach();
  const isRelation = "source" in entry;
  const properties = Object.entries(entry.properties);
  const counters = properties.map(([name]) => `count(${isRelation ? "r" : "n"}.${quote(name)})`);
  const query = `${isRelation ? matchRelations(entry) : matchNodes(entry.name)} RETURN ${counters.join(", ")}`;
  const result = useRead(ReadRows, { query, ...useReadTime() }, { isEnabled: isOpen && hasCounts }).data
    ?.memql;
  const counts = result && "rows" in result ? (result.rows[0] as number[]) : [];
  return (
    <>
      <div className={styles.row}>
        <button
          type="button"
          disabled={!properties.length}
          aria-expanded={isOpen}
          aria-label={text.propertiesOf(entry.name)}
          onClick={() => setOpen(!isOpen)}
        >
          <ChevronRight size={14} aria-hidden />
        </button>
        <button
          type="button"
          onClick={() => onRun(isRelation ? relationQuery(entry) : nodeQuery(entry.name))}
        >
          {isRelation ? (
            <span>
              <code>{entry.name}</code>{" "}
              <small>
                {entry.source} → {entry.target}
              </small>
            </span>
          ) : (
            <LabelTag label={entry.name} />
          )}
          {hasCounts && <small>{entry.count.toLocaleString()}</small>}
        </button>
      </div>
      {isOpen &&
        properties.map(([name, type], index) => (
          <div key={name} className={styles.row}>
            <button type="button" title={text.insert} onClick={() => onInsert(quote(name))}>
              <span>
                <code>{name}</code> <small>{type}</small>
              </span>
              <small>{counts[index]?.toLocaleString()}</small>
            </button>
          </div>
        ))}
    </>
  );
}
