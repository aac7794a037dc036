import { countSteps, fit, GAP, neighboursOf, type Body, type Size } from "./bodies";
import { arrangeColumns } from "./columns";
import type { PictureRelation, Point, Shape } from "./shapes";

export type Places = ReadonlyMap<string, Point>;

/** An arrow has space for its tip and for the letters of a name, up to a limit. */
export const [TIP_LENGTH, LETTER_WIDTH, MAX_ARROW_LENGTH] = [30, 6.5, 140];
/** Nodes beyond which arrows get longer, so that the nodes don't hide them. */
const CROWD = 40;
/** The distance of two nodes grows with this power of the steps between them, so that long chains curl up. */
const CURL = 0.85;
const STEPS = 40;
const GOLDEN_ANGLE = Math.PI * (3 - Math.sqrt(5));
/** Columns are easier to read, so they are chosen even if the picture becomes smaller by this factor. */
const COLUMN_TOLERANCE = 0.8;
/** Square pixels that a node of an even layout gets at least, so that the names of its arrows fit. */
const NODE_AREA = 15_000;

/** Return the places of nodes for a picture of this size. Those in `known` stay where they are. The same graph always
 * gets the same places. */
export function layOut(
  shapes: Shape[],
  relations: readonly PictureRelation[],
  size: Size,
  known: Places,
): Places {
  const bodies = shapes.map((shape): Body => {
    const place = known.get(shape.id);
    return { ...shape, x: 0, y: 0, ...place, neighbours: [], isFixed: place !== undefined };
  });
  const byId = new Map(bodies.map((body) => [body.id, body]));
  for (const relation of relations) {
    const [source, target] = [byId.get(relation.source), byId.get(relation.target)];
    if (!source || !target || source === target) continue;
    source.neighbours.push(target);
    target.neighbours.push(source);
  }
  const listPlaces = () => new Map(bodies.map(({ id, x, y }) => [id, { x, y }]));
  const findScale = () => Math.min(fit(bodies, size).scale, 1);
  const kinds = new Set(relations.map(({ kind }) => kind));
  const letters = Math.max(...[...kinds].map(({ length }) => length), 5);
  const arrow = Math.min(TIP_LENGTH + letters * LETTER_WIDTH, MAX_ARROW_LENGTH);
  const isNew = !bodies.some(({ isFixed }) => isFixed);
  if (isNew && bodies.length > 0 && bodies.every(({ evenPlace }) => evenPlace)) {
    stretch(bodies, size);
    separate(bodies);
    return listPlaces();
  }

  spread(bodies, arrow * Math.max(bodies.length / CROWD, 1) ** 0.7, isNew);
  if (isNew) turnToFit(bodies, size);
  separate(bodies);
  const [places, scale] = [listPlaces(), findScale()];
  const isChain = isNew && kinds.size < new Set(shapes.map(({ label }) => label)).size;
  return isChain && arrangeColumns(bodies, size, arrow) && findScale() >= COLUMN_TOLERANCE * scale
    ? listPlaces()
    : places;
}

/** Move each pair of nodes towards the length of the path between them, in ever smaller steps: stress layout by
 * stochastic gradient descent. With `hasGravity`, unconnected parts are pulled together. */
function spread(bodies: Body[], arrow: number, hasGravity: boolean): void {
  const pairs = bodies.flatMap((one, index) => {
    const { x = 0, y = 0 } = one.neighbours.find(({ isFixed }) => isFixed) ?? {};
    const [radius, angle] = [30 * Math.sqrt(index + 1), index * GOLDEN_ANGLE];
    if (!one.isFixed)
      Object.assign(one, { x: x + radius * Math.cos(angle), y: y + radius * Math.sin(angle) });
    const steps = countSteps(one, neighboursOf);
    return bodies.slice(0, index).map((other) => {
      const radii = (one.width + other.width) / 3 + (one.height + other.height) / 6;
      // The neighbours of a hub need a wider circle.
      const degree = Math.max(one.neighbours.length, other.neighbours.length);
      const gap = degree ? Math.max(arrow, steps.get(other) === 1 ? GAP * Math.min(degree, CROWD) : 0) : GAP;
      return {
        one,
        other,
        isJoined: steps.has(other),
        length: (radii + gap) * (steps.get(other) ?? 1) ** CURL,
      };
    });
  });
  for (let step = 0; step < STEPS; step++) {
    const rate = (12 * arrow) ** 2 * 0.83 ** step;
    // The pairs must come in a scattered order. A stride that is a large prime visits each once.
    for (let index = 0; index < pairs.length; index++) {
      const { one, other, isJoined, length } = pairs[
        (index * 104_729 + step) % pairs.length
      ] as (typeof pairs)[0];
      const [dx, dy] = [other.x - one.x, other.y - one.y];
      const error = length / (Math.sqrt(dx * dx + dy * dy) || 1) - 1;
      // Unconnected parts only keep clear of each other.
      const share = isJoined ? error * Math.min(rate / length ** 2, 1) : Math.max(error, 0);
      push(one, other, share * dx, share * dy);
    }
    if (hasGravity && step < STEPS / 2)
      for (const body of bodies) Object.assign(body, { x: body.x * 0.9, y: body.y * 0.9 });
  }
}

/** Move the nodes to their even places, stretched so that they fill the picture. */
function stretch(bodies: Body[], size: Size): void {
  const crowding = Math.sqrt((bodies.length * NODE_AREA) / (size.width * size.height || 1));

  for (const [axis, side] of [
    ["x", "width"],
    ["y", "height"],
  ] as const) {
    const values = bodies.map(({ evenPlace }) => evenPlace?.[axis] ?? 0);
    const low = Math.min(...values);
    const extent = Math.max(...values) - low || 1;
    const margin = Math.max(...bodies.map((body) => body[side])) + 2 * GAP;
    const length = Math.max(size[side] * Math.max(crowding, 1) - margin, margin);
    for (const body of bodies) body[axis] = (((body.evenPlace?.[axis] ?? 0) - low) / extent) * length;
  }
}

function turnToFit(bodies: Body[], size: Size): void {
  const turns = Array.from({ length: 12 }, (_, index) => {
    const [cos, sin] = [Math.cos((index * Math.PI) / 12), Math.sin((index * Math.PI) / 12)];
    return bodies.map((body) => ({
      ...body,
      x: body.x * cos - body.y * sin,
      y: body.x * sin + body.y * cos,
    }));
  });
  const best = turns.reduce((one, other) => (fit(other, size).scale > fit(one, size).scale ? other : one));
  bodies.forEach((body, index) => Object.assign(body, best[index]));
}

/** Push apart the nodes that overlap, each pair by the shorter way. */
function separate(bodies: Body[]): void {
  for (let step = 0; step < 2 * STEPS; step++)
    for (const [index, one] of bodies.entries())
      for (const other of bodies.slice(0, index)) {
        const [dx, dy] = [other.x - one.x, other.y - one.y];
        const across = (one.width + other.width) / 2 + GAP - Math.abs(dx);
        const down = (one.height + other.height) / 2 + GAP - Math.abs(dy);
        if (across <= 0 || down <= 0) continue;
        // What is still wedged between fixed nodes leaves upwards.
        if (step > STEPS && one.isFixed !== other.isFixed) push(one, other, 0, one.isFixed ? -down : down);
        else if (across < down) push(one, other, dx < 0 ? -across : across, 0);
        else push(one, other, 0, dy < 0 ? -down : down);
      }
}

/** Add to the offset between two nodes, by moving those of them that aren't fixed. */
function push(one: Body, other: Body, dx: number, dy: number): void {
  const share = one.isFixed || other.isFixed ? 1 : 0.5;
  if (!one.isFixed) [one.x, one.y] = [one.x - share * dx, one.y - share * dy];
  if (!other.isFixed) [other.x, other.y] = [other.x + share * dx, other.y + share * dy];
}
