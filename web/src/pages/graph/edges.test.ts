import { expect, test } from "vitest";
import { mergeRelations } from "./edges";

test("facts in the same direction share an edge", () => {
  const fact = (source: number, target: number, label: string) => ({ source, target, label, weight: 1 });
  const facts = ["owns", "owns", "likes", "visits"].map((label) => fact(0, 1, label));
  expect(mergeRelations([...facts, fact(1, 0, "employs")])).toEqual([
    fact(0, 1, "owns, likes +1"),
    fact(1, 0, "employs"),
  ]);
});
