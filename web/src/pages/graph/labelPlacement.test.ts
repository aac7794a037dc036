import { expect, test } from "vitest";
import { FreeSpace, overlap, placesAlong, placesAround } from "./labelPlacement";

const label = { width: 60, height: 10 };

test("turned labels overlap only if they touch", () => {
  const diagonal = { x: 0, y: 0, ...label, angle: Math.PI / 4 };
  expect(overlap(diagonal, { ...diagonal, x: 10, y: -10 })).toBe(false);
  expect(overlap(diagonal, { ...diagonal, x: 10, y: 10 })).toBe(true);
  expect(overlap(diagonal, { ...diagonal, angle: 0, x: 45, y: 20 })).toBe(true);
});

test("a node's label avoids its neighbours, the edge of the picture, and other labels", () => {
  const node = { x: 180, y: 50, size: 5 };
  const space = new FreeSpace({ width: 220, height: 100 }, [node]);
  const places = placesAround(node, label, { x: 0, y: 60 });
  expect(places[0]?.x).toBeGreaterThan(node.x);
  expect([1, 2, 3, 4].map(() => space.take(places))).toMatchObject([
    { x: 180, y: 37 },
    { x: 180, y: 63 },
    { x: 142, y: 50 },
    undefined,
  ]);
});

test("a long label near the edge of the picture begins at its node", () => {
  const node = { x: 20, y: 50, size: 5 };
  const space = new FreeSpace({ width: 80, height: 100 }, [node]);
  expect(space.take(placesAround(node, label, node))).toMatchObject({ x: 45, y: 37 });
});

test("only an important label covers nodes", () => {
  const space = new FreeSpace({ width: 200, height: 100 }, [{ x: 100, y: 50, size: 5 }]);
  const places = [{ x: 90, y: 50, ...label, angle: 0 }];
  expect([space.take(places), space.take(places, true), space.take(places, true)]).toEqual([
    undefined,
    places[0],
    undefined,
  ]);
});

test("a relation has a label only if it is long enough, and it reads from the left", () => {
  const source = { x: 100, y: 0, size: 5 };
  expect(placesAlong(source, { ...source, x: 50 }, label)).toEqual([]);
  expect(placesAlong(source, { ...source, x: 0 }, label)[0]).toMatchObject({ x: 50, angle: -0 });
});
