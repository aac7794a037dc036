import { MultiDirectedGraph } from "graphology";
import { useEffect, useEffectEvent, useId, useRef, type KeyboardEvent, type ReactNode } from "react";
import Sigma from "sigma";
import { extremityArrow, layerPlain, pathLine } from "sigma/rendering";
import type { GraphViewQuery } from "../../api/operations";
import styles from "../../drawing/drawing.module.css";
import { PictureControls } from "../../drawing/PictureControls";
import { markItems, STYLES } from "./appearance";
import { handleCanvasKey } from "./canvasKeys";
import { resolveColors, useColorScheme } from "./colors";
import { mergeRelations, shorten } from "./edges";
import { drawHighlights, drawLabels, type LabelStyle } from "./labels";
import { findLineAt } from "./lineSelection";
import { enablePinning, type Pins } from "./pinning";
import { text } from "./text";

export interface GraphCanvasProps {
  graph: GraphViewQuery["graph"];
  /** Whether the relations are drawn with a direction and a name, as facts are. */
  hasNamedRelations: boolean;
  /** A CSS colour for each node. */
  colors: readonly string[];
  /** A size for each node. By default it follows from the number of its relations. */
  sizes?: readonly number[];
  /** Whether the nodes that are not marked become pale instead of grey. */
  keepsColors?: boolean;
  selected?: string;
  /** IDs of the items that stand out, such as those of a path; if there are none, all are shown alike. */
  marked: ReadonlySet<string>;
  onSelect: (id: string | undefined) => void;
  /** Called by a click on the line between two entities that are named together. */
  onSelectPair?: (id: string, other: string) => void;
  /** Called when an arrow key leads to an item, and with undefined by Escape. */
  onMove: (id: string | undefined) => void;
  /** Called by Enter. */
  onOpen: (id: string) => void;
  /** Controls on top of the picture. */
  children?: ReactNode;
}

/** By how much a graph of facts is widened at least and at most, to fill the window. */
const [MIN_STRETCH, MAX_STRETCH] = [0.7, 1.7];
/** More relations than these are thin and translucent, so that one sees where there are many, and they are drawn soon. */
const MAX_THICK_RELATIONS = 3000;
/** Sigma draws an edge half as many pixels wide as its size. */
const MIN_EDGE_SIZE = 2;
const EDGE_PRIMITIVES = {
  paths: [pathLine()],
  layers: [layerPlain()],
  extremities: [extremityArrow({ lengthRatio: 6.5, widthRatio: 5.5 })],
};
/** The canvases for texts lie between Sigma's picture and its element for the pointer, and cover the container. */
const OVERLAY = { beforeLayer: "mouse", style: { width: "100%", height: "100%" } };

/** A graph of any size as dots. Its positions are those of the server, so that the same items are always at the same place. */
export function GraphCanvas({
  graph,
  hasNamedRelations,
  colors,
  sizes,
  keepsColors,
  selected,
  marked,
  onSelect,
  onSelectPair,
  onMove,
  onOpen,
  children,
}: GraphCanvasProps) {
  const keysId = useId();
  const container = useRef<HTMLDivElement>(null);
  const renderer = useRef<Sigma>(null);
  const labelStyle = useRef<LabelStyle>(null);
  const pins = useRef<Pins>(new Map());
  const scheme = useColorScheme();
  const select = useEffectEvent(onSelect);
  const selectLine = useEffectEvent((ends: [string, string] | undefined) => {
    if (!ends) onSelect(undefined);
    else if (ends[1] === selected) onSelectPair?.(ends[1], ends[0]);
    else onSelectPair?.(...ends);
  });
  const mark = useEffectEvent((drawing: MultiDirectedGraph) => markItems(drawing, marked, keepsColors));
  const drawTexts = useEffectEvent(
    (sigma: Sigma, labels: HTMLCanvasElement, highlights: HTMLCanvasElement) => {
      if (!labelStyle.current) return;
      drawLabels(sigma, labels, selected, labelStyle.current);
      drawHighlights(sigma, highlights, selected, labelStyle.current);
    },
  );

  useEffect(() => {
    if (!container.current) return;
    const sigma = new Sigma(new MultiDirectedGraph(), container.current, {
      primitives: { edges: EDGE_PRIMITIVES },
      styles: STYLES,
      settings: {
        allowInvalidContainer: true,
        renderLabels: false,
        stagePadding: 40,
        itemSizesReference: "screen",
        minEdgeThickness: MIN_EDGE_SIZE,
      },
    });
    const labels = sigma.createCanvas("labels", OVERLAY);
    const highlights = sigma.createCanvas("highlights", OVERLAY);
    sigma.on("afterRender", () => drawTexts(sigma, labels, highlights));
    sigma.on("clickNode", ({ node }) => {
      select(node);
      // The arrow keys continue from there.
      container.current?.focus({ preventScroll: true });
    });
    sigma.on("clickStage", ({ event }) => selectLine(findLineAt(sigma, event)));
    sigma.on("moveBody", ({ event }) => {
      const { style } = sigma.getContainer();
      // While a button is down, the picture is being moved.
      if ("buttons" in event.original && event.original.buttons) return;
      style.cursor = findLineAt(sigma, event) ? "pointer" : "";
    });
    enablePinning(sigma, pins.current);
    renderer.current = sigma;
    return () => {
      sigma.kill();
      renderer.current = null;
    };
  }, []);

  useEffect(() => {
    const theme = resolveColors(["var(--surface)", "var(--text)", "var(--muted)"]);
    const [background = "", node = "", relation = ""] = theme.values();
    labelStyle.current = { font: getComputedStyle(document.body).fontFamily, background, node, relation };
  }, [scheme]);

  // Drawing takes longest, so the colours of a selection don't create the graph again. This also draws the ring of
  // the selected node anew.
  useEffect(() => {
    const sigma = renderer.current;
    if (sigma) markItems(sigma.getGraph(), marked, keepsColors);
  }, [selected, marked, keepsColors]);

  useEffect(() => {
    const theme = resolveColors(colors);
    // The more items there are, the smaller each is: 60 % of its size among 500, and 37 % among 5,000.
    const scale = Math.min(1, 2.4 / graph.nodes.length ** 0.22);
    const stretch = hasNamedRelations ? findStretch(graph.nodes) : 1;
    const drawing = new MultiDirectedGraph();
    graph.nodes.forEach(({ id, x, y, label, degree }, index) => {
      const size = scale * (sizes?.[index] ?? Math.min((hasNamedRelations ? 4 : 2) + Math.sqrt(degree), 14));
      const place = pins.current.get(id) ?? { x: x * stretch, y };
      drawing.addNode(id, { ...place, label: shorten(label), size, color: theme.get(colors[index] ?? "") });
    });

    // A thin edge has no size of its own, so that it keeps the least width at any zoom.
    const hasThinCoMentions = graph.coMentions.length > MAX_THICK_RELATIONS;
    for (const { source, target, weight } of graph.coMentions) {
      const size = hasThinCoMentions ? 0 : 1.6 + 0.9 * weight;
      const attributes = { look: "coMention", size, isCoMention: true };
      drawing.addDirectedEdge(graph.nodes[source]?.id, graph.nodes[target]?.id, attributes);
    }

    const hasThinRelations = graph.relations.length > MAX_THICK_RELATIONS;
    const look = hasThinRelations ? "thin" : hasNamedRelations ? "arrow" : "thick";
    const head = look === "arrow" ? "arrow" : "none";
    for (const { source, target, weight, label } of mergeRelations(graph.relations)) {
      const size = hasThinRelations ? 0 : 0.5 + 2 * weight;
      const attributes = { look, head, size, label: label && shorten(label) };
      drawing.addDirectedEdge(graph.nodes[source]?.id, graph.nodes[target]?.id, attributes);
    }

    mark(drawing);
    renderer.current?.setSetting("hideEdgesOnMove", !hasNamedRelations).setCustomBBox(null).setGraph(drawing);
  }, [graph, hasNamedRelations, colors, sizes, scheme]);

  function handleKey(event: KeyboardEvent) {
    const sigma = renderer.current;
    if (!sigma || event.ctrlKey || event.metaKey || event.altKey) return;
    if (handleCanvasKey(event.key, sigma, { selected, onMove, onOpen })) event.preventDefault();
  }

  const camera = () => renderer.current?.getCamera();
  const current = graph.nodes.find(({ id }) => id === selected);
  return (
    <div className={styles.frame}>
      <div
        ref={container}
        role="application"
        aria-label={text.canvas(graph.nodes.length)}
        aria-describedby={keysId}
        tabIndex={0}
        onKeyDown={handleKey}
      />
      <PictureControls
        keys={{ id: keysId, text: text.keys }}
        onZoomIn={() => void camera()?.zoomIn()}
        onZoomOut={() => void camera()?.zoomOut()}
        onFit={() => void camera()?.reset()}
      />
      <p role="status" className="visually-hidden">
        {current && text.selected(current)}
      </p>
      {children}
    </div>
  );
}

/** Return the factor for the width of a graph that gives it the shape of the window. */
function findStretch(nodes: GraphViewQuery["graph"]["nodes"]): number {
  const extent = (axis: "x" | "y") => {
    const values = nodes.map((node) => node[axis]);
    return Math.max(...values) - Math.min(...values) || 1;
  };
  const stretch = (innerWidth / innerHeight) * (extent("y") / extent("x"));
  return Math.min(Math.max(stretch, MIN_STRETCH), MAX_STRETCH);
}
