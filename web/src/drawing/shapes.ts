export interface Point {
  x: number;
  y: number;
}

export interface PictureNode {
  id: string;
  label: string;
  caption: string;
  /** A CSS colour in place of that of its label. */
  color?: string;
  /** Its place in a layout that spreads the nodes evenly, in any unit. It is used if all nodes have one. */
  evenPlace?: Point;
  /** Whether it is a card of the size of its caption, which suits sentences and crowds. Otherwise it is a circle. */
  isCard: boolean;
}

export interface PictureRelation {
  id: string;
  kind: string;
  source: string;
  target: string;
  /** Whether it is a thin line without a direction or a visible name. */
  isLine?: boolean;
}

/** A node with its size, and its caption in lines. */
export type Shape = PictureNode & { width: number; height: number; lines: string[]; fontSize: number };

export const LINE_HEIGHT = 14;
const [FONT_SIZE, MIN_FONT_SIZE] = [12, 9];
const [DIAMETER, CIRCLE_TEXT_WIDTH, CARD_TEXT_WIDTH, CARD_PADDING] = [68, 58, 136, 10];
const MAX_LINES = 3;
/** Pixels between the middles of arrows that join the same nodes. */
const SPACING = 20;
const LOOP_HEIGHT = 44;

let context: CanvasRenderingContext2D | null | undefined;

/** Return the width of a caption, in the font that the style sheet gives it. */
function measure(text: string): number {
  if (context === undefined) {
    context = document.createElement("canvas").getContext("2d");
    if (context) context.font = `500 ${String(FONT_SIZE)}px ${getComputedStyle(document.body).fontFamily}`;
  }
  return context?.measureText(text).width ?? 0;
}

export function toShape(node: PictureNode): Shape {
  if (node.isCard) {
    const lines = wrap(node.caption, CARD_TEXT_WIDTH);
    const width = (lines.length > 1 ? CARD_TEXT_WIDTH : measure(lines[0] ?? "")) + 2 * CARD_PADDING;
    return { ...node, lines, fontSize: FONT_SIZE, width, height: lines.length * LINE_HEIGHT + CARD_PADDING };
  }
  // A long word is made smaller before it is cut.
  const longest = Math.max(CIRCLE_TEXT_WIDTH, ...node.caption.split(/\s+/, 2 * MAX_LINES).map(measure));
  const width = Math.min(longest, (CIRCLE_TEXT_WIDTH * FONT_SIZE) / MIN_FONT_SIZE);
  const fontSize = (FONT_SIZE * CIRCLE_TEXT_WIDTH) / width;
  return { ...node, lines: wrap(node.caption, width), fontSize, width: DIAMETER, height: DIAMETER };
}

/** Break a text into lines between its words. What doesn't fit ends with an ellipsis. */
function wrap(text: string, width: number): string[] {
  const lines: string[] = [];
  for (const word of text.slice(0, width).trim().split(/\s+/)) {
    const joined = `${lines.at(-1) ?? ""} ${word}`;
    if (lines.length === MAX_LINES || (lines.length && measure(joined) <= width)) lines.splice(-1, 1, joined);
    else lines.push(word);
  }
  return lines.map((line) => {
    if (measure(line) <= width) return line;
    const characters = [...line];
    while (measure(`${characters.join("")}…`) > width) characters.pop();
    return `${characters.join("").trimEnd()}…`;
  });
}

/** Return the line of a relation, its tip, and the place of its name; angles are in degrees. It is the `index`th of
 * `count` relations between its nodes, which bend away from each other. */
export function routeArrow(source: Shape & Point, target: Shape & Point, index: number, count: number) {
  const degrees = (from: Point, to: Point) => (Math.atan2(to.y - from.y, to.x - from.x) * 180) / Math.PI;
  const join = (...points: Point[]) => points.map(({ x, y }) => `${x.toFixed(1)} ${y.toFixed(1)}`).join(" ");
  if (source.id === target.id) {
    const [top, height] = [source.y - source.height / 2, LOOP_HEIGHT + index * SPACING];
    const [left, right] = [-1, 1].map((side) => ({ x: source.x + side * 30, y: top - height })) as [
      Point,
      Point,
    ];
    const end = findBorder(source, right);
    const name = { x: source.x, y: top - 0.75 * height, angle: 0 };
    const path = `M${join(findBorder(source, left))}C${join(left, right, end)}`;
    return { path, tip: { ...end, angle: degrees(right, end) }, name };
  }
  const [from, to] = [findBorder(source, target), findBorder(target, source)];
  const side = source.id < target.id ? 2 : -2;
  const bend = (side * SPACING * (index - (count - 1) / 2)) / (Math.hypot(to.x - from.x, to.y - from.y) || 1);
  const pull = {
    x: (from.x + to.x) / 2 - bend * (to.y - from.y),
    y: (from.y + to.y) / 2 + bend * (to.x - from.x),
  };
  const [start, end] = [findBorder(source, pull), findBorder(target, pull)];
  const middle = (axis: "x" | "y") => (start[axis] + 2 * pull[axis] + end[axis]) / 4;
  // A name is never upside down.
  const name = { x: middle("x"), y: middle("y"), angle: ((degrees(start, end) + 270) % 180) - 90 };
  return { path: `M${join(start)}Q${join(pull, end)}`, tip: { ...end, angle: degrees(pull, end) }, name };
}

/** Return where a line to a point leaves a node. It leaves a card at its nearer end, so as to miss the cards below. */
function findBorder({ x, y, width, height, isCard }: Shape & Point, towards: Point): Point {
  const reach = Math.max(width - height, 0) / 2;
  const start = x + Math.min(Math.max(towards.x - x, -reach), reach);
  const [dx, dy] = [towards.x - start, towards.y - y];
  const share =
    (height / 2 + 1) / ((isCard ? Math.max(Math.abs(dx), Math.abs(dy)) : Math.hypot(dx, dy)) || 1);
  return { x: start + share * dx, y: y + share * dy };
}
