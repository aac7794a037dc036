import { expect, test } from "vitest";
import { graphVariables, parseGraphSearch, toggleExpanded } from "./search";

test("an address without parameters shows entities and the facts between them", () => {
  const search = parseGraphSearch({ size: 7, minWeight: "much", color: "red", hops: 3 });
  expect(graphVariables(search)).toEqual({
    around: undefined,
    hops: 1,
    kinds: undefined,
    relationKinds: undefined,
    minWeight: 0,
    maxNodes: 40,
    maxRelations: 1200,
    factsAsRelations: true,
  });
});

test("what is around an item has items of all kinds, unless the address asks for facts", () => {
  expect(graphVariables({ around: "mem_1" })).toMatchObject({ factsAsRelations: false, maxNodes: 1500 });
  expect(graphVariables({ around: "ent_1", show: "facts" }).factsAsRelations).toBe(true);
});

test("a label or a relation of the schema leads to its first examples, until a node is expanded", () => {
  const search = parseGraphSearch({ show: "nodes", label: "Short film", size: 40 });
  expect(graphVariables(search)).toMatchObject({
    query: "MATCH (n:`Short film`) RETURN n LIMIT 40",
    hops: 0,
  });
  expect(graphVariables({ ...search, relation: "IN", targetLabel: "Genre" }).query).toBe(
    "MATCH p = (:`Short film`)-[r:IN]->(:Genre) RETURN p LIMIT 20",
  );
  expect(graphVariables(parseGraphSearch({ show: "nodes", label: "" })).query).toContain("labels(n) = []");
  expect(graphVariables(toggleExpanded(search, "node_1"))).toMatchObject({ query: undefined, hops: 1 });
});

test("neighbours are shown and hidden again", () => {
  const first = toggleExpanded({ size: 300 }, "mem_1");
  expect(first).toMatchObject({ around: "mem_1", node: "mem_1", size: 300 });
  const second = toggleExpanded(first, "mem_2");
  expect(graphVariables(second).around).toEqual(["mem_1", "mem_2"]);
  expect(toggleExpanded(second, "mem_1").around).toBe("mem_2");
  expect(toggleExpanded(first, "mem_1").around).toBeUndefined();
});
