import type Sigma from "sigma";
import { distanceToLine, type Point } from "./edges";

/** Pixels from a line within which it is hit. Sigma's own events need a hit on the line itself, which is too thin. */
const REACH = 6;

/** Return the ends of the co-mention that is nearest to a point on the screen, if one is within reach. */
export function findLineAt(sigma: Sigma, point: Point): [string, string] | undefined {
  let nearest: [string, string] | undefined;
  let reach = REACH;
  const place = ({ x, y }: Record<string, unknown>) => sigma.graphToViewport({ x: Number(x), y: Number(y) });
  sigma.getGraph().forEachEdge((_, { isCoMention }, source, target, start, end) => {
    const distance = isCoMention ? distanceToLine(point, place(start), place(end)) : Infinity;
    if (distance < reach) [nearest, reach] = [[source, target], distance];
  });
  return nearest;
}
