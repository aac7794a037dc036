import type { Point, Shape } from "./shapes";

export interface Size {
  width: number;
  height: number;
}

/** A node while it is being placed. */
export type Body = Shape & Point & { neighbours: Body[]; isFixed: boolean };

/** Pixels between nodes at least. */
export const GAP = 10;

export const neighboursOf = (body: Body) => body.neighbours;

/** Return the middle of these boxes, and the scale at which they fill a picture. */
export function fit(boxes: readonly (Point & Size)[], size: Size): Point & { scale: number } {
  const extent = (axis: "x" | "y", side: keyof Size) => {
    const ends = boxes.flatMap((box) => [box[axis] - box[side] / 2, box[axis] + box[side] / 2]);
    const [low, high] = [Math.min(...ends), Math.max(...ends)];
    return { middle: (low + high) / 2, scale: size[side] / (high - low + 2 * GAP) };
  };
  const [across, down] = [extent("x", "width"), extent("y", "height")];
  return { x: across.middle, y: down.middle, scale: Math.min(across.scale, down.scale) };
}

/** Return the number of steps to all that can be reached from `start`, the nearest first. */
export function countSteps<Node>(start: Node, next: (node: Node) => Node[]): Map<Node, number> {
  const steps = new Map([[start, 0]]);
  for (const [node, count] of steps)
    for (const other of next(node)) if (!steps.has(other)) steps.set(other, count + 1);
  return steps;
}
