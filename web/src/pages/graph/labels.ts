import type Sigma from "sigma";
import { FreeSpace, placesAlong, placesAround, type Box, type Circle, type Size } from "./labelPlacement";

export interface LabelStyle {
  font: string;
  background: string;
  node: string;
  relation: string;
}

/** Nodes on the screen, the largest ones, that may get a label: each is compared with all others. */
const MAX_NODES = 400;
/** The largest nodes, whose labels may cover smaller ones: they are in the crowded middle. */
const IMPORTANT_NODES = 25;
const NODE_FONT_SIZE = 12;
const RELATION_FONT_SIZE = 11;
/** Pixels around a text that no other one may use. */
const PADDING = 2;
/** The same before and after it: two labels in a row must not read as one. */
const END_PADDING = 4.5;

type ShownNode = Circle & { id: string; label: string; isSelected: boolean };

/** Draw the labels for which there is space, those of large nodes first. Zooming in makes space for more. Sigma's own
 * labels only keep to a grid, and cover each other. */
export function drawLabels(
  sigma: Sigma,
  canvas: HTMLCanvasElement,
  selected: string | undefined,
  { font, ...colors }: LabelStyle,
): void {
  const context = clearCanvas(sigma, canvas);
  if (!context) return;

  const graph = sigma.getGraph();
  const nodes = findLabelledNodes(sigma, selected);
  const space = new FreeSpace(sigma.getDimensions(), nodes);
  // On a map, which has no relations, only the question and its hits may cover points.
  const smallest = Math.min(...nodes.map(({ size }) => size));
  const named = new Set<string>();
  for (const [rank, node] of nodes.entries()) {
    const size = measure(context, node.label, NODE_FONT_SIZE, font);
    const place = space.take(
      placesAround(node, size, middleOfNeighbours(sigma, node)),
      rank < IMPORTANT_NODES && (graph.size > 0 || node.isSelected || node.size > smallest),
    );
    if (!place) continue;
    drawText(context, node.label, place, colors.node, colors.background);
    named.add(node.id);
  }
  for (const edge of new Set([...named].flatMap((id) => graph.edges(id)))) {
    const label = String(graph.getEdgeAttribute(edge, "shownLabel"));
    const [source, target] = graph.extremities(edge).map((id) => toCircle(sigma, id));
    if (!label || !source || !target) continue;
    const place = space.take(placesAlong(source, target, measure(context, label, RELATION_FONT_SIZE, font)));
    if (place) drawText(context, label, place, colors.relation, colors.background);
  }
}

/** Draw the selected node and the one under the pointer above all others, each with a ring. The latter gets its label,
 * for which there may be no space otherwise; the selected node has it already. */
export function drawHighlights(
  sigma: Sigma,
  canvas: HTMLCanvasElement,
  selected: string | undefined,
  style: LabelStyle,
): void {
  const context = clearCanvas(sigma, canvas);
  if (!context) return;

  const graph = sigma.getGraph();
  const hovered = graph.findNode((id) => sigma.getNodeState(id).isHovered);
  for (const id of new Set([selected, hovered])) {
    if (id === undefined || !graph.hasNode(id)) continue;
    const { x, y, size } = toCircle(sigma, id);
    const { shownLabel, shownColor } = graph.getNodeAttributes(id);

    if (shownLabel && id !== selected) {
      const label = String(shownLabel);
      const { width } = measure(context, label, NODE_FONT_SIZE, style.font);
      context.fillStyle = style.background;
      context.fillRect(x, y - NODE_FONT_SIZE / 2 - 4, size + width + 3, NODE_FONT_SIZE + 8);
      context.fillStyle = style.node;
      context.fillText(label, x + size + 6, y + NODE_FONT_SIZE / 3);
    }

    drawDisc(context, { x, y, size: size + 3 }, style.node);
    drawDisc(context, { x, y, size: size + 1 }, String(shownColor));
  }
}

/** Return the context of a canvas, empty and with the size of the picture. Its units are CSS pixels. */
function clearCanvas(sigma: Sigma, canvas: HTMLCanvasElement): CanvasRenderingContext2D | null {
  const { width, height } = sigma.getDimensions();
  const [columns, rows] = [Math.round(width * devicePixelRatio), Math.round(height * devicePixelRatio)];
  if (canvas.width !== columns || canvas.height !== rows) {
    canvas.width = columns;
    canvas.height = rows;
  }

  const context = canvas.getContext("2d");
  context?.setTransform(devicePixelRatio, 0, 0, devicePixelRatio, 0, 0);
  context?.clearRect(0, 0, width, height);
  return context;
}

function drawDisc(context: CanvasRenderingContext2D, { x, y, size }: Circle, color: string): void {
  context.beginPath();
  context.arc(x, y, size, 0, 2 * Math.PI);
  context.fillStyle = color;
  context.fill();
}

/** Return the nodes on the screen that have a label, the selected and the largest ones first. */
function findLabelledNodes(sigma: Sigma, selected: string | undefined): ShownNode[] {
  const { width, height } = sigma.getDimensions();
  const nodes = sigma.getGraph().mapNodes((id, { shownLabel }) => ({
    id,
    label: String(shownLabel),
    isSelected: id === selected,
    ...toCircle(sigma, id),
  }));
  return nodes
    .filter(({ label, x, y }) => label && x >= 0 && x <= width && y >= 0 && y <= height)
    .sort((a, b) => Number(b.isSelected) - Number(a.isSelected) || b.size - a.size)
    .slice(0, MAX_NODES);
}

function toCircle(sigma: Sigma, id: string): Circle {
  const { x = 0, y = 0, size = 0 } = sigma.getNodeDisplayData(id) ?? {};
  return { ...sigma.framedGraphToViewport({ x, y }), size: sigma.scaleSize(size) };
}

function middleOfNeighbours(sigma: Sigma, node: ShownNode): { x: number; y: number } {
  const points = [node, ...sigma.getGraph().mapNeighbors(node.id, (id) => toCircle(sigma, id))];
  const mean = (axis: "x" | "y") => points.reduce((sum, point) => sum + point[axis], 0) / points.length;
  return { x: mean("x"), y: mean("y") };
}

/** Select the font, and return the space that a text needs in it. */
function measure(context: CanvasRenderingContext2D, text: string, fontSize: number, font: string): Size {
  context.font = `${String(fontSize)}px ${font}`;
  return { width: context.measureText(text).width + 2 * END_PADDING, height: fontSize + 2 * PADDING };
}

/** Draw a text with an outline, so that it can be read on top of relations. */
function drawText(context: CanvasRenderingContext2D, text: string, box: Box, color: string, outline: string) {
  context.save();
  context.translate(box.x, box.y);
  context.rotate(box.angle);
  context.textAlign = "center";
  context.textBaseline = "middle";
  context.lineJoin = "round";
  context.lineWidth = 2 * PADDING + 1;
  context.strokeStyle = outline;
  context.strokeText(text, 0, 0);
  context.fillStyle = color;
  context.fillText(text, 0, 0);
  context.restore();
}
