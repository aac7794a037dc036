import { expect, test } from "vitest";
import {
  collectGraph,
  isItemId,
  isNode,
  isRelation,
  itemIds,
  MAX_NODES,
  nodeText,
  propertiesOf,
  withCaptions,
} from "./values";

const memory = { id: "mem_01MAJ6R828QARZJ6B5W0R6YBQQ", kind: "Memory", text: "Tea." };
const entity = { id: "ent_01MAJ6R276EG5JV1HPHCEM4KQD", kind: "Entity", name: "Docket" };
const relation = {
  id: "rel_01MAJ6R828T9BKS5JAD1VS6Y6C",
  kind: "MENTIONS",
  source: memory.id,
  target: entity.id,
};

test("items, relations and other values are told apart", () => {
  expect([memory, relation, { id: 1 }, null].map(isNode)).toEqual([true, false, false, false]);
  expect([memory, relation].map(isRelation)).toEqual([false, true]);
  expect(["javascript:alert(1)", relation.id, entity.id].map(isItemId)).toEqual([false, false, true]);
  expect(nodeText(entity)).toBe("Docket");
});

test("items are found in lists and paths", () => {
  const values = [{ nodes: [memory, entity], relations: [relation] }, entity.id, 5, null];
  expect(itemIds([{ key: "0", values }], 10)).toEqual([memory.id, entity.id]);
  expect(itemIds([{ key: "0", values }], 1)).toEqual([memory.id]);
});

test("a graph is found at any depth, and cut at its limit", () => {
  expect(collectGraph([{ steps: [[relation]], first: memory }, memory, entity.id])).toEqual({
    nodes: [memory],
    relations: [relation],
    ids: [memory.id, entity.id],
    isCut: false,
  });
  const many = Array.from({ length: MAX_NODES + 1 }, (_, n) => ({
    ...memory,
    id: `mem_${String(n).padStart(26, "0")}`,
  }));
  expect(collectGraph([many, relation])).toMatchObject({
    nodes: many.slice(0, -1),
    relations: [],
    isCut: true,
  });
});

test("a node's own `id` is a property, and its name is its caption", () => {
  const properties = { id: 7, boatName: "Petrel" };
  const boat = { ...entity, kind: "Plain node", labels: ["Boat"], properties };
  withCaptions([[{ nodes: [boat] }]], { [boat.id]: { property: "boatName", isKey: false } });
  expect([propertiesOf(boat), nodeText(boat)]).toEqual([properties, "Petrel"]);
});
