import { countSteps, GAP, neighboursOf, type Body, type Size } from "./bodies";

const STEPS = 40;
/** Relations for each node beyond which too many would cross between columns. */
const MAX_DENSITY = 1.5;

/** Give each label a column, so that the picture reads like the pattern of a query. Return false, and move nothing,
 * unless each relation then joins neighbouring columns. `arrow` is the least distance between these. */
export function arrangeColumns(bodies: Body[], size: Size, arrow: number): boolean {
  const labelsOf = (some: Body[]) => [...new Set(some.map(({ label }) => label))];
  const joined = (label: string) =>
    labelsOf(bodies.filter((body) => body.label === label).flatMap(neighboursOf));
  const first = labelsOf(bodies).find((label) => joined(label).length === 1);
  if (first === undefined || bodies.flatMap(neighboursOf).length > 2 * MAX_DENSITY * bodies.length)
    return false;
  const depths = countSteps(first, joined);
  const depth = ({ label }: Body) => depths.get(label) ?? NaN;
  const fits = (body: Body) => body.neighbours.every((other) => Math.abs(depth(other) - depth(body)) === 1);
  if (!bodies.every((body) => depth(body) >= 0 && fits(body))) return false;

  // What is connected starts out together. A pull to the middle first closes the gaps between the parts.
  const order = new Set(bodies.flatMap((body) => [...countSteps(body, neighboursOf).keys()]));
  [...order].forEach((body, index) => (body.y = index * arrow));
  const columns = [...new Set(depths.values())].map((each) => bodies.filter((body) => depth(body) === each));
  for (const pull of [0.7, 1])
    for (let step = 0; step < STEPS; step++) for (const column of columns) stack(column, pull);

  // The nodes move apart to fill the picture, which leaves more space for the names of the arrows.
  const widths = columns.map((column) => Math.max(...column.map(({ width }) => width)));
  const width = widths.reduce((sum, each) => sum + each + arrow, -arrow);
  const height = Math.max(...bodies.map(({ y }) => y)) - Math.min(...bodies.map(({ y }) => y)) + arrow;
  const ratio = size.width / size.height / (width / height);
  const gap = Math.min(arrow + (Math.max(ratio - 1, 0) * width) / columns.length, 2 * arrow);
  let left = 0;
  for (const [index, each] of widths.entries()) {
    for (const body of columns[index] ?? [])
      Object.assign(body, { x: left + each / 2, y: body.y * Math.min(Math.max(1 / ratio, 1), 1.6) });
    left += each + gap;
  }
  return true;
}

/** Put the nodes of a column as near to their neighbours as they can be without overlapping. */
function stack(column: Body[], pull: number): void {
  // Its own place counts a little, so that nodes with the same neighbours keep their order.
  for (const body of column)
    body.y =
      (pull * body.neighbours.reduce((sum, { y }) => sum + y, body.y / 10)) / (body.neighbours.length + 0.1);
  column.sort((one, other) => one.y - other.y);
  const pushAll = (sign: number, order: Body[]) => {
    let edge = -Infinity;
    return order.map(({ y, height }) => {
      edge = Math.max(edge + GAP, sign * y - height / 2) + height;
      return sign * (edge - height / 2);
    });
  };
  const [down, up] = [pushAll(1, column), pushAll(-1, column.toReversed()).reverse()];
  column.forEach((body, index) => (body.y = ((down[index] ?? 0) + (up[index] ?? 0)) / 2));
}
