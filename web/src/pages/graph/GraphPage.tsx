import { Link, Navigate, useNavigate, useRouter, useSearch } from "@tanstack/react-router";
import { Undo2 } from "lucide-react";
import { useMemo, useState } from "react";
import { useRead } from "../../api/hooks";
import { GraphPath, GraphView, type GraphViewQuery } from "../../api/operations";
import { isOwnKind } from "../../domain/kinds";
import { MAX_CIRCLES } from "../../drawing/labels";
import { useLabels } from "../../drawing/useLabels";
import { useReadTime } from "../../shell/useReadTime";
import { Button } from "../../ui/Button";
import { Select, TextField } from "../../ui/Field";
import { Page } from "../../ui/Page";
import { Empty, Loaded, Skeleton } from "../../ui/States";
import { colorNodes } from "./colors";
import { CoMentionPanel } from "./CoMentionPanel";
import { findPartners } from "./edges";
import { EmbeddingMapView } from "./EmbeddingMapView";
import { EntityPanel } from "./EntityPanel";
import { GraphCanvas } from "./GraphCanvas";
import { GraphFilter, SizeSelect, UserSelect } from "./GraphFilter";
import { GraphLegend } from "./GraphLegend";
import { GraphPicture } from "./GraphPicture";
import { GraphTable } from "./GraphTable";
import { NodePanel } from "./NodePanel";
import { Partners } from "./Partners";
import { PathPanel } from "./PathPanel";
import { fitsPicture, MAX_PICTURE_NODES } from "./pictureGraph";
import { SchemaView } from "./SchemaView";
import {
  graphContent,
  graphVariables,
  isFiltered,
  parseGraphSearch,
  pathVariables,
  sampleQuery,
  showsFacts,
  SIZES,
  toggleExpanded,
  toList,
  type GraphSearch,
} from "./search";
import styles from "./graph.module.css";
import { text } from "./text";

/** Entities with their facts and co-mentions or, on request, all items: the strongest part of the tenant, or what is
 * around some of them. */
export function GraphPage() {
  const search = useSearch({ from: "/graph" });
  const navigate = useNavigate({ from: "/graph" });
  const router = useRouter();
  const readTime = useReadTime();
  const { ownKinds, isPending: lacksKinds } = useLabels();
  const hasItems = search.show !== "map" && search.show !== "schema";
  const read = useRead(
    GraphView,
    { ...graphVariables(search, ownKinds), ...readTime },
    { isEnabled: hasItems && !(search.show === "nodes" && lacksKinds) },
  );
  const hasFacts = showsFacts(search);
  const content = graphContent(search);
  // A tenant opens on its own graph if it has no entities, or fewer connections between them.
  const facts = hasFacts && !search.show ? read.data?.graph : undefined;
  const mayOpenOwnGraph = facts !== undefined && (facts.nodes.length === 0 || !search.user);
  const ownGraph = useRead(
    GraphView,
    { ...graphVariables({ show: "nodes", user: search.user }, ownKinds), ...readTime },
    { isEnabled: mayOpenOwnGraph && !lacksKinds },
  );
  const own = mayOpenOwnGraph ? ownGraph.data?.graph : undefined;
  if (
    facts &&
    own?.nodes.length &&
    (facts.nodes.length === 0 || own.relations.length > facts.relations.length)
  ) {
    // A schema counts the nodes of all users.
    const opensOnSchema = own.nodeTotal > MAX_PICTURE_NODES && !search.user;
    return <Navigate to="/graph" search={{ ...search, show: opensOnSchema ? "schema" : "nodes" }} replace />;
  }
  const sample = sampleQuery(search);
  const show = (change: Partial<GraphSearch>, replace = false) =>
    void navigate({ search: { ...search, show: content, ...change }, replace });
  // Filters and selections of one content mean nothing in the other.
  const showContent = (selected: GraphSearch["show"]) =>
    show({ ...parseGraphSearch({}), show: selected, view: search.view, user: search.user });
  return (
    <Page
      title={text.title}
      isFull
      actions={
        <>
          {search.around && (
            <>
              <Button onPress={() => router.history.back()}>
                <Undo2 size={14} aria-hidden /> {text.undo}
              </Button>
              <Button onPress={() => show({ around: undefined, hops: undefined })}>{text.all}</Button>
            </>
          )}
          {sample && <Button onPress={() => showContent("schema")}>{text.backToSchema}</Button>}
          {hasItems && search.label === undefined && <UserSelect search={search} onChange={show} />}
          <Select
            label={text.content}
            isLabelHidden
            options={text.contents}
            value={content}
            onChange={showContent}
          />
          {content === "schema" ? null : content !== "items" ? (
            <SizeSelect search={search} onChange={show} isLabelHidden />
          ) : (
            <Select
              label={text.color}
              isLabelHidden
              options={text.colors}
              value={search.color ?? "kind"}
              onChange={(color) => show({ color: color === "theme" ? color : undefined })}
            />
          )}
          {content !== "schema" && (
            <Select
              label={text.title}
              isLabelHidden
              options={text.views}
              value={search.view ?? "picture"}
              onChange={(view) => show({ view: view === "picture" ? undefined : view })}
            />
          )}
          {content === "items" && <GraphFilter search={search} onChange={show} />}
        </>
      }
    >
      {sample && (
        <p className={styles.caption}>
          {text.sample} <code>{sample}</code>.{" "}
          <Link to="/query" search={{ q: sample }}>
            {text.openInQuery}
          </Link>
        </p>
      )}
      {content === "map" ? (
        <EmbeddingMapView search={search} show={show} />
      ) : content === "schema" ? (
        <SchemaView onOpen={(part) => show({ ...part, show: "nodes", size: SIZES[0], user: undefined })} />
      ) : (
        <Loaded read={read} lines={12}>
          {({ graph }) =>
            (mayOpenOwnGraph && ownGraph.isPending) || (sample && read.isPlaceholderData) ? (
              <Skeleton lines={12} />
            ) : graph.nodes.length === 0 && hasFacts && !search.around ? (
              <Empty title={text.noEntities}>
                <p>{text.noEntitiesHint}</p>
                <Button onPress={() => showContent("items")}>{text.showItems}</Button>
              </Empty>
            ) : graph.nodes.length === 0 ? (
              <Empty title={text.empty}>
                <p>
                  {isFiltered(search)
                    ? text.emptyHint
                    : content === "nodes"
                      ? text.noNodesHint
                      : text.emptyTenantHint}
                </p>
                {isFiltered(search) && (
                  <Button onPress={() => void navigate({ search: {} })}>{text.all}</Button>
                )}
              </Empty>
            ) : (
              <GraphContent graph={graph} isLoading={read.isPlaceholderData} search={search} show={show} />
            )
          }
        </Loaded>
      )}
    </Page>
  );
}

/** Nodes up to which own data among other items has arrows and names. */
const MAX_NAMED_NODES = 300;

interface GraphContentProps {
  graph: GraphViewQuery["graph"];
  /** Whether the graph is still that of the address before. */
  isLoading: boolean;
  search: GraphSearch;
  /** Change the address. With `replace`, Undo doesn't return to the one before. */
  show: (change: Partial<GraphSearch>, replace?: boolean) => void;
}

function GraphContent({ graph: bareGraph, isLoading, search, show }: GraphContentProps) {
  const { node, from, to } = search;
  const hasFacts = showsFacts(search);
  const isOwnGraph =
    search.show === "nodes" ||
    (bareGraph.nodes.length <= MAX_NAMED_NODES && bareGraph.nodes.some(({ kind }) => isOwnKind(kind)));
  const graph = useMemo(() => {
    if (!isOwnGraph) return bareGraph;
    const relations = bareGraph.relations.map((each) => ({ ...each, label: each.label ?? each.kind }));
    return { ...bareGraph, relations };
  }, [bareGraph, isOwnGraph]);
  const colorBy = hasFacts ? "category" : (search.color ?? "kind");
  const { colorOf } = useLabels();
  const { legend, colors } = useMemo(() => colorNodes(graph, colorBy, colorOf), [graph, colorBy, colorOf]);
  const [words, setWords] = useState("");
  const matches = useMemo(
    () =>
      words
        ? graph.nodes
            .filter(({ label }) => label.toLowerCase().includes(words.toLowerCase()))
            .map(({ id }) => id)
        : undefined,
    [graph, words],
  );
  const ends = { from: from ?? "", to: to ?? "", ...pathVariables(search) };
  const path = useRead(GraphPath, { ...ends, ...useReadTime() }, { isEnabled: Boolean(from && to) });
  const pathItems = from && to ? path.data?.shortestPaths[0]?.items : undefined;
  const selected = graph.nodes.find(({ id }) => id === node);
  const partners = useMemo(() => findPartners(graph, node), [graph, node]);
  const partner = useMemo(() => graph.nodes.find(({ id }) => id === search.with), [graph, search.with]);
  const [closedPartner, setClosedPartner] = useState<string>();
  const marked = useMemo(
    () =>
      new Set(
        matches ??
          pathItems?.map(({ id }) => id) ??
          (node && partner ? [node, partner.id] : neighbours(graph, node)),
      ),
    [graph, matches, node, partner, pathItems],
  );
  const navigate = useNavigate();
  const isChoosingEnd = from !== undefined && to === undefined;
  const move = (id: string | undefined, other?: string) => {
    setClosedPartner(undefined);
    setWords("");
    show({ node: id, with: other }, true);
  };
  const closePair = () => {
    move(node);
    setClosedPartner(search.with);
  };
  const select = (id: string | undefined) => (isChoosingEnd && id ? show({ to: id }) : move(id));
  const open = (id: string) =>
    isChoosingEnd ? select(id) : void navigate({ to: "/item/$id", params: { id } });
  const panel = node && {
    id: node,
    isExpanded: search.hops !== 0 && toList(search.around).includes(node),
    onToggle: () => show(toggleExpanded(search, node)),
    onStartPath: () => show({ from: node }),
    onClose: () => move(undefined),
  };
  const showMemories = () => show({ show: "items", around: node, hops: undefined, size: undefined });
  const isEntity = (selected?.kind ?? "Entity") === "Entity";
  const describeSize = hasFacts && !search.user ? text.factsSize : text.size;
  const sizes = [
    describeSize(graph.nodes.length, graph.nodeTotal, graph.relations.length, graph.relationTotal),
  ];
  if (graph.coMentionTotal) sizes.push(text.coMentionsSize(graph.coMentions.length, graph.coMentionTotal));

  const isPicture = search.view !== "dots" && fitsPicture(graph);
  const Drawing = isPicture ? GraphPicture : GraphCanvas;
  const layoutKey = useLayoutKey(graph, search, isLoading);
  return (
    <>
      <div className={styles.content}>
        {search.view === "table" ? (
          <GraphTable
            graph={graph}
            hasNamedRelations={hasFacts || isOwnGraph}
            selected={node}
            onSelect={select}
            onSelectPair={move}
          />
        ) : (
          <Drawing
            key={isPicture ? layoutKey : undefined}
            graph={graph}
            hasNamedRelations={hasFacts || isOwnGraph}
            hasFacts={hasFacts}
            colors={colors}
            selected={node}
            marked={marked}
            onSelect={select}
            onSelectPair={move}
            onMove={move}
            onOpen={open}
          >
            <form
              className={styles.find}
              onSubmit={(event) => {
                event.preventDefault();
                if (matches?.length) select(matches[0]);
              }}
            >
              <TextField
                label={text.find}
                isLabelHidden
                placeholder={text.find}
                type="search"
                value={words}
                onChange={setWords}
                hint={matches && text.matches(matches.length)}
              />
            </form>
          </Drawing>
        )}
        {(node ?? from) && (
          <aside className={styles.panel}>
            {from ? (
              <PathPanel
                isIncomplete={!to}
                read={path}
                onShow={(ids) => show({ around: ids.join(","), hops: 0 })}
                onCancel={() => show({ from: undefined, to: undefined })}
              />
            ) : hasFacts && selected && partner ? (
              <CoMentionPanel
                key={`${selected.id} ${partner.id}`}
                entity={selected}
                other={partner}
                owner={search.user}
                onClose={closePair}
              />
            ) : (
              panel &&
              (hasFacts && isEntity ? (
                <EntityPanel
                  {...panel}
                  onShowMemories={showMemories}
                  partners={
                    partners.length > 0 && (
                      <Partners
                        partners={partners}
                        focused={closedPartner}
                        onSelect={(other) => move(node, other)}
                      />
                    )
                  }
                />
              ) : (
                <NodePanel {...panel} {...(hasFacts && { onToggle: showMemories })} />
              ))
            )}
          </aside>
        )}
      </div>
      <GraphLegend entries={legend} size={sizes.join(", ")} hasCoMentions={graph.coMentions.length > 0} />
    </>
  );
}

/** Return a key that changes when a picture needs a new layout. While neighbours are added, its nodes keep their places. */
function useLayoutKey(graph: GraphViewQuery["graph"], search: GraphSearch, isLoading: boolean): string {
  const hasCircles = graph.nodes.length <= MAX_CIRCLES;
  const [firstExpanded] = toList(search.around);
  const current = JSON.stringify([graphContent(search), search.user, search.size, firstExpanded, hasCircles]);

  const [key, setKey] = useState(current);
  if (!isLoading && key !== current) setKey(current);
  return key;
}

/** Return the selected item and those that are connected with it in the picture. */
function neighbours(graph: GraphViewQuery["graph"], selected: string | undefined): string[] {
  const index = graph.nodes.findIndex(({ id }) => id === selected);
  if (index < 0) return [];
  const connected = [...graph.relations, ...graph.coMentions].flatMap(({ source, target }) =>
    source === index ? [target] : target === index ? [source] : [],
  );
  return [index, ...connected].map((each) => graph.nodes[each]?.id ?? "");
}
