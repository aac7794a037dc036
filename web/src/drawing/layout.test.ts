import { expect, test } from "vitest";
import { layOut, type Places } from "./layout";

/** Place relations such as `M1>P1`, whose nodes have their letter as a label. */
function place(text: string, known: Places = new Map()): Places {
  const relations = text.split(" ").map((id) => {
    const [source = "", target = ""] = id.split(">");
    return { id, source, target, kind: source.charAt(0) + target.charAt(0) };
  });
  const ids = new Set(relations.flatMap(({ source, target }) => [source, target]));
  const look = { caption: "", lines: [], fontSize: 12, isCard: false, width: 68, height: 68 };
  const shapes = [...ids].map((id) => ({ id, label: id.charAt(0), ...look }));
  return layOut(shapes, relations, { width: 600, height: 500 }, known);
}

function leastDistance(places: Places): number {
  const points = [...places.values()];
  return Math.min(
    ...points.flatMap((one, index) =>
      points.slice(0, index).map(({ x, y }) => Math.hypot(one.x - x, one.y - y)),
    ),
  );
}

test("a chain of labels gets a column for each, in its order", () => {
  const places = place("M1>P1 M2>P1 M3>P2 S1>P1 S1>P2");
  const columns = [...new Set([...places.values()].map(({ x }) => x))].sort((a, b) => a - b);
  expect(["M1", "M3", "P1", "P2", "S1"].map((id) => columns.indexOf(places.get(id)?.x ?? NaN))).toEqual([
    0, 0, 1, 1, 2,
  ]);
  expect(leastDistance(places)).toBeGreaterThan(68);
});

test("added nodes cover nothing, and move nothing", () => {
  const cycle = "A1>A2 A2>A3 A3>A1 A3>A3 B1>B2";
  const before = place(cycle);
  const after = place(
    `${cycle} ${Array.from({ length: 25 }, (_, n) => `A1>C${String(n)}`).join(" ")}`,
    before,
  );
  for (const [id, point] of before) expect(after.get(id)).toEqual(point);
  expect(leastDistance(after)).toBeGreaterThan(68);
});

test("an even layout keeps its order, and is stretched to the picture", () => {
  const look = { label: "", caption: "", lines: [], fontSize: 12, isCard: true, width: 80, height: 24 };
  const shapes = [0, 1, 2].map((step) => ({ id: String(step), evenPlace: { x: step, y: -step }, ...look }));
  const places = layOut(shapes, [], { width: 600, height: 444 }, new Map());
  expect([...places.values()]).toEqual([
    { x: 0, y: 400 },
    { x: 250, y: 200 },
    { x: 500, y: 0 },
  ]);
});
