import { Link, useNavigate } from "@tanstack/react-router";
import { useMemo, useState } from "react";
import { useRead } from "../../api/hooks";
import { GraphMap, type GraphMapQuery } from "../../api/operations";
import { useReadTime } from "../../shell/useReadTime";
import { Button } from "../../ui/Button";
import { CodeText } from "../../ui/CodeText";
import { TextField } from "../../ui/Field";
import { Empty, Loaded } from "../../ui/States";
import { colorNodes } from "./colors";
import styles from "./graph.module.css";
import { GraphCanvas } from "./GraphCanvas";
import { GraphLegend } from "./GraphLegend";
import { GraphTable } from "./GraphTable";
import { NodePanel } from "./NodePanel";
import { graphSize, type GraphSearch } from "./search";
import { text } from "./text";

type EmbeddingMap = GraphMapQuery["embeddingMap"];

interface MapProps {
  search: GraphSearch;
  show: (change: Partial<GraphSearch>, replace?: boolean) => void;
}

const QUESTION = { key: "question", label: text.question, color: "var(--text)" };
const POINT_SIZES = { memory: 6, hit: 11, question: 13 } as const;

/** Memories as points, near each other if their embeddings are similar, with a question and its hits among them. */
export function EmbeddingMapView({ search, show }: MapProps) {
  const read = useRead(GraphMap, { question: search.q, maxNodes: graphSize(search), ...useReadTime() });
  // A draft belongs to one address, so that Back shows the earlier question.
  const [draft, setDraft] = useState<{ q?: string; value: string }>();
  const value = draft && draft.q === search.q ? draft.value : (search.q ?? "");
  return (
    <>
      <form
        className={styles.question}
        onSubmit={(event) => {
          event.preventDefault();
          setDraft(undefined);
          show({ q: value.trim() || undefined, node: undefined });
        }}
      >
        <TextField
          label={text.question}
          isLabelHidden
          placeholder={text.questionHint}
          value={value}
          onChange={(typed) => setDraft({ q: search.q, value: typed })}
        />
        <Button type="submit">{text.showHits}</Button>
      </form>
      <Loaded read={read} lines={12}>
        {({ embeddingMap }) => (
          <MapContent map={embeddingMap} isLoading={read.isPlaceholderData} search={search} show={show} />
        )}
      </Loaded>
    </>
  );
}

function MapContent({ map, isLoading, search, show }: MapProps & { map: EmbeddingMap; isLoading: boolean }) {
  const { node } = search;
  const navigate = useNavigate();
  const { legend, ...points } = useMemo(() => toPoints(map), [map]);
  const marked = useMemo(
    () => new Set(map.hits.length ? [QUESTION.key, node ?? "", ...map.hits.map(({ id }) => id)] : []),
    [map, node],
  );
  const memory = node === QUESTION.key ? undefined : node;
  const select = (id: string | undefined) => show({ node: id }, true);
  const open = (id: string) => {
    if (id !== QUESTION.key) void navigate({ to: "/item/$id", params: { id } });
  };
  const showInGraph = (change: Partial<GraphSearch>) => show({ show: "items", q: undefined, ...change });
  const notices = map.notices.map((notice) => (
    <p key={notice}>
      <CodeText>{notice}</CodeText>
    </p>
  ));
  const isEmpty = map.graph.nodes.length === 0;
  return (
    <>
      {!isEmpty && notices}
      <div className={styles.content}>
        {isEmpty ? (
          <Empty title={text.empty}>{notices.length ? notices : <p>{text.emptyTenantHint}</p>}</Empty>
        ) : search.view === "table" ? (
          <GraphTable graph={map.graph} hasNamedRelations={false} selected={node} onSelect={select} />
        ) : (
          <GraphCanvas
            {...points}
            hasNamedRelations={false}
            keepsColors
            selected={node}
            marked={marked}
            onSelect={select}
            onMove={select}
            onOpen={open}
          />
        )}
        {(search.q ?? memory) && (
          <aside className={styles.panel}>
            {memory && (
              <NodePanel
                id={memory}
                isExpanded={false}
                onToggle={() => showInGraph({ around: memory })}
                onStartPath={() => showInGraph({ from: memory })}
                onClose={() => select(undefined)}
              />
            )}
            {search.q && <p role="status">{isLoading ? text.searching : text.hits(map.hits.length)}</p>}
            <ol className={styles.hits}>
              {map.hits.map(({ id, label }) => (
                <li key={id}>
                  <Link to="/item/$id" params={{ id }}>
                    {label || id}
                  </Link>
                </li>
              ))}
            </ol>
          </aside>
        )}
      </div>
      <GraphLegend entries={legend} size={text.mapSize(map.graph.nodes.length, map.graph.nodeTotal)} />
    </>
  );
}

/** Return the memories and the question as nodes, with their colours and sizes. */
function toPoints({ graph, question, hits }: EmbeddingMap) {
  const { legend, colors } = colorNodes(graph, "theme");
  const sizes = graph.nodes.map(
    ({ id }) => POINT_SIZES[hits.some((hit) => hit.id === id) ? "hit" : "memory"],
  );
  if (!question) return { graph, legend, colors, sizes };
  const { key, label, color } = QUESTION;
  const node = { ...question, id: key, label, kind: "", category: null, theme: null, degree: 0 };
  return {
    graph: { ...graph, nodes: [...graph.nodes, node] },
    legend: [QUESTION, ...legend],
    colors: [...colors, color],
    sizes: [...sizes, POINT_SIZES.question],
  };
}
