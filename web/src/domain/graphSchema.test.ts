import { expect, test } from "vitest";
import { nodeQuery, parseSchema, relationQuery, suggestQueries } from "./graphSchema";

test("own labels come first, and any name is quoted in queries", () => {
  const schema = parseSchema([
    ["node", "(:Memory)", 2, {}, []],
    ["node", "(:ConsolidationRun)", 1, {}, []],
    ["node", "(:`a``) b`)", 3, { name: "string" }, []],
    ["home", "node", "()", 1, {}, []],
    ["0", "node", "()", 1, {}, []],
    ["relation", "(:Memory)-[:`sold\nby`]->(:`a``) b`)", 4, {}, []],
  ]);
  expect(schema.labels.map(({ name }) => nodeQuery(name))).toEqual([
    "MATCH (n:`a``) b`) RETURN n LIMIT 25",
    "MATCH (n) WHERE labels(n) = [] RETURN n LIMIT 25",
    "MATCH (n:Memory) RETURN n LIMIT 25",
  ]);
  const query = "MATCH p = (:Memory)-[r:`sold\nby`]->(:`a``) b`) RETURN p LIMIT 25";
  expect(schema.relations.map((relation) => relationQuery(relation))).toEqual([query]);
  expect(suggestQueries(schema)[0]).toBe(`// Memory sold by a\`) b\n${query}`);
});
