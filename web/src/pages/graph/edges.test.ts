import { expect, test } from "vitest";
import { distanceToLine, mergeRelations } from "./edges";

test("facts in the same direction share an edge", () => {
  const fact = (source: number, target: number, label: string) => ({ source, target, label, weight: 1 });
  const facts = ["owns", "owns", "likes", "visits"].map((label) => fact(0, 1, label));
  expect(mergeRelations([...facts, fact(1, 0, "employs")])).toEqual([
    fact(0, 1, "owns, likes +1"),
    fact(1, 0, "employs"),
  ]);
});

test("a line ends at its nodes", () => {
  const [start, end] = [
    { x: 0, y: 0 },
    { x: 10, y: 0 },
  ];
  expect(distanceToLine({ x: 5, y: 2 }, start, end)).toBe(2);
  expect(distanceToLine({ x: 13, y: 4 }, start, end)).toBe(5);
  expect(distanceToLine({ x: 3, y: 4 }, start, start)).toBe(5);
});
