import { MultiDirectedGraph } from "graphology";
import { useEffect, useEffectEvent, useId, useRef, type KeyboardEvent, type ReactNode } from "react";
import Sigma from "sigma";
import {
  createEdgeArrowProgram,
  EdgeLineProgram,
  EdgeRectangleProgram,
  type NodeHoverDrawingFunction,
} from "sigma/rendering";
import type { GraphViewQuery } from "../../api/operations";
import styles from "../../drawing/drawing.module.css";
import { PictureControls } from "../../drawing/PictureControls";
import { handleCanvasKey } from "./canvasKeys";
import { fade, resolveColors, useColorScheme } from "./colors";
import { mergeRelations, shorten } from "./edges";
import { drawLabels } from "./labels";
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
const THIN_OPACITY = 0.15;
const PALE_OPACITY = 0.35;
const CO_MENTION_OPACITY = 0.5;
const ARROW_PROGRAM = createEdgeArrowProgram({ lengthToThicknessRatio: 4, widenessToThicknessRatio: 3.5 });
const THEME_COLORS = [
  "var(--text)",
  "var(--surface)",
  "var(--line)",
  "var(--line-strong)",
  "var(--muted)",
] as const;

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
  const pins = useRef<Pins>(new Map());
  const scheme = useColorScheme();
  const select = useEffectEvent(onSelect);
  const selectLine = useEffectEvent((ends: [string, string] | undefined) => {
    if (!ends) onSelect(undefined);
    else if (ends[1] === selected) onSelectPair?.(ends[1], ends[0]);
    else onSelectPair?.(...ends);
  });

  useEffect(() => {
    if (!container.current) return;
    const sigma = new Sigma(new MultiDirectedGraph(), container.current, {
      allowInvalidContainer: true,
      renderLabels: false,
      stagePadding: 40,
      labelSize: 12,
      labelFont: getComputedStyle(document.body).fontFamily,
      zIndex: true,
      edgeProgramClasses: { thick: EdgeRectangleProgram, thin: EdgeLineProgram, arrow: ARROW_PROGRAM },
    });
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

  // Drawing takes longest, so the colours of a selection don't create the graph again.
  useEffect(() => {
    const sigma = renderer.current;
    if (!sigma) return;
    const theme = resolveColors(THEME_COLORS);
    const color = (name: (typeof THEME_COLORS)[number]) => theme.get(name) ?? "";
    const isMarked = (id: string) => marked.size === 0 || marked.has(id);
    const weakColors = {
      thick: color("var(--line)"),
      arrow: color(marked.size ? "var(--line)" : "var(--line-strong)"),
      coMention: fade(color("var(--line-strong)"), CO_MENTION_OPACITY / (marked.size ? 3 : 1)),
      thin: fade(color("var(--line-strong)"), marked.size ? THIN_OPACITY / 4 : THIN_OPACITY),
    };
    const labelColors = {
      background: color("var(--surface)"),
      node: color("var(--text)"),
      relation: color("var(--muted)"),
    };
    const draw = () => drawLabels(sigma, labelColors);
    sigma.on("afterRender", draw);
    sigma.setSettings({
      defaultDrawNodeHover: drawHover(color("var(--surface)"), color("var(--text)")),
      nodeReducer: (id, data) =>
        isMarked(id)
          ? { ...data, highlighted: id === selected, zIndex: 1 }
          : {
              ...data,
              color: keepsColors ? fade(String(data.color), PALE_OPACITY) : color("var(--line)"),
              label: null,
              zIndex: 0,
            },
      edgeReducer: (edge, data) => {
        const isStrong = marked.size > 0 && sigma.getGraph().extremities(edge).every(isMarked);
        const look = data.isCoMention ? "coMention" : (data.type as keyof typeof weakColors);
        return {
          ...data,
          color: isStrong ? color("var(--line-strong)") : weakColors[look],
          zIndex: Number(isStrong),
          ...(marked.size > 0 && !isStrong && { label: null }),
        };
      },
    });
    return () => void sigma.off("afterRender", draw);
  }, [selected, marked, keepsColors, scheme]);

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
    const type =
      graph.relations.length > MAX_THICK_RELATIONS ? "thin" : hasNamedRelations ? "arrow" : "thick";
    const lineType = graph.coMentions.length > MAX_THICK_RELATIONS ? "thin" : "thick";
    for (const { source, target, weight } of graph.coMentions) {
      const attributes = { type: lineType, size: 1.3 + 0.7 * weight, isCoMention: true };
      drawing.addDirectedEdge(graph.nodes[source]?.id, graph.nodes[target]?.id, attributes);
    }
    for (const { source, target, weight, label } of mergeRelations(graph.relations)) {
      const attributes = { type, size: 0.4 + 1.6 * weight, label: label && shorten(label) };
      drawing.addDirectedEdge(graph.nodes[source]?.id, graph.nodes[target]?.id, attributes);
    }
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
        onZoomIn={() => void camera()?.animatedZoom()}
        onZoomOut={() => void camera()?.animatedUnzoom()}
        onFit={() => void camera()?.animatedReset()}
      />
      <p role="status" className="visually-hidden">
        {current && text.selected(current)}
      </p>
      {children}
    </div>
  );
}

/** Return a function that draws a node above all others, with its label: there may be no space for that otherwise. The
 * selected node has its label already. */
function drawHover(background: string, foreground: string): NodeHoverDrawingFunction {
  return (context, { x, y, size, color, ...node }, { labelSize, labelFont }) => {
    const label = node.highlighted ? "" : node.label;
    context.font = `${String(labelSize)}px ${labelFont}`;
    const width = label ? context.measureText(label).width + 8 : 0;
    context.fillStyle = background;
    if (label) context.fillRect(x, y - labelSize / 2 - 4, size + width + 4, labelSize + 8);
    context.beginPath();
    context.arc(x, y, size + 3, 0, 2 * Math.PI);
    context.fillStyle = foreground;
    context.fill();
    context.beginPath();
    context.arc(x, y, size + 1, 0, 2 * Math.PI);
    context.fillStyle = color;
    context.fill();
    context.fillStyle = foreground;
    if (label) context.fillText(label, x + size + 6, y + labelSize / 3);
  };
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
