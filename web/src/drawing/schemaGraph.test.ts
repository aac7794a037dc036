import { expect, test } from "vitest";
import type { GraphSchema } from "../domain/graphSchema";
import { toSchemaGraph } from "./schemaGraph";

const entry = (name: string, count: number) => ({ name, count, properties: {} });
const SCHEMA: GraphSchema = {
  labels: [entry("Film", 12), entry("Memory", 3), entry("Event", 4)],
  relations: [
    { ...entry("MENTIONS", 2), source: "Memory", target: "Film" },
    { ...entry("DERIVED_FROM", 3), source: "Memory", target: "Event" },
  ],
};

test("a schema has the tenant's own labels and what they are joined to, with counts on request", () => {
  const { nodes, relations } = toSchemaGraph(SCHEMA, { hasCounts: true });
  expect(nodes.map(({ caption }) => caption)).toEqual(["Film (12)", "Memory (3)"]);
  expect(relations).toMatchObject([{ kind: "MENTIONS (2)", source: nodes[1]?.id, target: nodes[0]?.id }]);
  expect(toSchemaGraph(SCHEMA, { hasCounts: false }).nodes[0]?.caption).toBe("Film");
});
