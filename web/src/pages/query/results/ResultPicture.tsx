import { X } from "lucide-react";
import { useMemo, useState, type ReactNode } from "react";
import { isCard } from "../../../drawing/labels";
import { LabelTag } from "../../../drawing/LabelTag";
import { Picture } from "../../../drawing/Picture";
import { Button } from "../../../ui/Button";
import { Skeleton } from "../../../ui/States";
import { itemLink, useItemLinks } from "../itemLinks";
import styles from "./results.module.css";
import { text } from "./text";
import { MAX_NEIGHBOURS, useResultGraph } from "./useResultGraph";
import { Value } from "./Value";
import {
  isItemId,
  MAX_NODES,
  MAX_RELATIONS,
  nodeLabel,
  nodeText,
  propertiesOf,
  type ResultGraph,
} from "./values";

/** A query with its own time: today's relations don't belong between its nodes. */
const OWN_TIME = /\b(AS\s+OF|VALID\s+AT)\b/i;

interface ResultPictureProps {
  result: ResultGraph;
  /** The query that has read it. */
  query?: string;
  /** The table. */
  children: ReactNode;
}

/** The nodes and relations of a result as a picture, and beside it the properties of the selected one and the table. */
export function ResultPicture({ result, query = "", children }: ResultPictureProps) {
  const [selectedId, select] = useState<string>();
  const [expanded, setExpanded] = useState<readonly string[]>([]);
  const { graph, crowded, isPending, problem } = useResultGraph(result, expanded, !OWN_TIME.test(query));
  // Expanding a node doesn't change the shapes of the others.
  const nodeCount = result.ids.length;
  const picture = useMemo(() => {
    const nodes = graph.nodes.map((node) => ({
      id: node.id,
      label: nodeLabel(node),
      caption: nodeText(node),
      isCard: isCard(node.kind, nodeCount),
    }));
    return { nodes, relations: graph.relations };
  }, [graph, nodeCount]);
  const labels = picture.nodes.map(({ label }) => label);
  const selected = [...graph.nodes, ...graph.relations].find(({ id }) => id === selectedId);
  const size = text.graphSize(graph.nodes.length, graph.relations.length);
  const followLinks = useItemLinks();
  function toggle(id: string) {
    if (!isItemId(id)) return;
    setExpanded(expanded.includes(id) ? expanded.filter((each) => each !== id) : [...expanded, id]);
  }
  return (
    <div className={styles.pictureAndTable}>
      <figure>
        {isPending ? (
          <Skeleton lines={6} />
        ) : (
          <Picture
            label={text.picture(size)}
            graph={picture}
            selected={selectedId}
            onSelect={select}
            onOpen={toggle}
          />
        )}
        <figcaption>
          {[...new Set(labels)].map((label) => (
            <LabelTag key={label} label={label} count={labels.filter((each) => each === label).length} />
          ))}
          <span>{size}</span>
        </figcaption>
        {graph.isCut && <p className={styles.notice}>{text.cutGraph(MAX_NODES, MAX_RELATIONS)}</p>}
        {problem && <p className={styles.notice}>{text.incompleteGraph(problem)}</p>}
      </figure>
      <div>
        {selected && (
          <aside
            className={styles.selection}
            aria-label={text.selection}
            aria-live="polite"
            onClick={followLinks}
          >
            <header>
              {isItemId(selected.id) ? (
                <LabelTag label={nodeLabel(selected)} />
              ) : (
                <code>{selected.kind}</code>
              )}
              {isItemId(selected.id) && (
                <Button onPress={() => toggle(selected.id)}>
                  {expanded.includes(selected.id) ? text.collapse : text.expand}
                </Button>
              )}
              <a {...itemLink(selected.id)}>{text.openItem}</a>
              <Button emphasis="quiet" aria-label={text.close} onPress={() => select(undefined)}>
                <X size={14} aria-hidden />
              </Button>
            </header>
            {crowded.includes(selected.id) && <p className={styles.notice}>{text.crowded(MAX_NEIGHBOURS)}</p>}
            <dl>
              {Object.entries(propertiesOf(selected)).map(([name, value]) => (
                <div key={name}>
                  <dt>{name}</dt>
                  <dd>
                    <Value value={value} type="" />
                  </dd>
                </div>
              ))}
            </dl>
          </aside>
        )}
        {children}
      </div>
    </div>
  );
}
