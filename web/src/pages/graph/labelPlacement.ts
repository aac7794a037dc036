/** A rectangle around its centre, turned by `angle` in radians. */
export interface Box {
  x: number;
  y: number;
  width: number;
  height: number;
  angle: number;
}

export interface Size {
  width: number;
  height: number;
}

interface Point {
  x: number;
  y: number;
}

/** A node on the screen; `size` is its radius. */
export type Circle = Point & { size: number };

/** Pixels between a node and its label. */
const GAP = 3;
/** Where a label may be on its relation, as shares of the way. The middle is best. */
const PLACES_ALONG = [0.5, 0.62, 0.38, 0.74, 0.26];

/** The part of a picture that is still free for labels. */
export class FreeSpace {
  readonly #size: Size;
  readonly #nodes: Box[];
  readonly #labels: Box[] = [];

  constructor(size: Size, nodes: readonly Circle[]) {
    this.#size = size;
    this.#nodes = nodes.map(({ x, y, size }) => ({ x, y, width: 2 * size, height: 2 * size, angle: 0 }));
  }

  /** Take the first of these places that is inside the picture and covers nothing, and return it. If there is none, an
   * important label may cover nodes, but never another label. */
  take(places: readonly Box[], isImportant = false): Box | undefined {
    const covers = (box: Box, others: readonly Box[]) => others.some((other) => overlap(box, other));
    const possible = places.filter((box) => this.#isInside(box) && !covers(box, this.#labels));
    const place =
      possible.find((box) => !covers(box, this.#nodes)) ?? (isImportant ? possible[0] : undefined);
    if (place) this.#labels.push(place);
    return place;
  }

  #isInside(box: Box): boolean {
    const [horizontal, vertical] = [reach(box, 0), reach(box, Math.PI / 2)];
    const { width, height } = this.#size;
    return (
      box.x >= horizontal && box.x + horizontal <= width && box.y >= vertical && box.y + vertical <= height
    );
  }
}

/** Return the places for the label of a node: beside, above and below it. Those that lie farthest from `crowd`, such as
 * the middle of its neighbours, come first, which leaves its relations free. */
export function placesAround(node: Circle, { width, height }: Size, crowd: Point): Box[] {
  const [dx, dy] = [node.size + GAP + width / 2, node.size + GAP + height / 2];
  const towardsCrowd = ({ x, y }: Point) => x * (crowd.x - node.x) + y * (crowd.y - node.y);
  const sides = [
    { x: 1, y: 0 },
    { x: -1, y: 0 },
    { x: 0, y: -1 },
    { x: 0, y: 1 },
  ]
    .sort((a, b) => towardsCrowd(a) - towardsCrowd(b))
    .map(({ x, y }) => ({ x: node.x + x * dx, y: node.y + y * dy, width, height, angle: 0 }));
  // A long label of a node near the border has space only if it begins or ends at the node.
  const shift = width / 2 - node.size;
  const corners = [shift, -shift].flatMap((x) =>
    [-dy, dy].map((y) => ({ x: node.x + x, y: node.y + y, width, height, angle: 0 })),
  );
  return [...sides, ...corners];
}

/** Return the places for the label of a relation: along it, and never upside down. None if it is too short. */
export function placesAlong(source: Circle, target: Circle, size: Size): Box[] {
  const [dx, dy] = [target.x - source.x, target.y - source.y];
  const length = Math.hypot(dx, dy);
  return PLACES_ALONG.filter((share) => Math.min(share, 1 - share) * length > size.width / 2).map(
    (share) => ({
      x: source.x + share * dx,
      y: source.y + share * dy,
      ...size,
      angle: Math.atan(dy / dx),
    }),
  );
}

/** Return whether two boxes overlap: they don't if their shadows are apart along a side of one of them. */
export function overlap(a: Box, b: Box): boolean {
  const [dx, dy] = [b.x - a.x, b.y - a.y];
  const farthest = (a.width + a.height + b.width + b.height) / 2;
  if (Math.abs(dx) > farthest || Math.abs(dy) > farthest) return false;
  return [a.angle, a.angle + Math.PI / 2, b.angle, b.angle + Math.PI / 2].every(
    (axis) => Math.abs(dx * Math.cos(axis) + dy * Math.sin(axis)) < reach(a, axis) + reach(b, axis),
  );
}

/** Return how far a box reaches from its centre in a direction. */
function reach({ width, height, angle }: Box, axis: number): number {
  return (width * Math.abs(Math.cos(angle - axis)) + height * Math.abs(Math.sin(angle - axis))) / 2;
}
