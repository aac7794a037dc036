import { expect, test } from "vitest";
import type { ItemSummaryFragment } from "../api/operations";
import { itemText } from "./kinds";

function customItem(properties: Record<string, unknown>): ItemSummaryFragment {
  const item = { id: "recipe_01MB9Q", kind: "Recipe", erased: false, properties };
  return { __typename: "CustomItem", ...item } as unknown as ItemSummaryFragment;
}

test("an item of a declared kind is named by its title or by its first text", () => {
  expect(itemText(customItem({ cuisine: "Portuguese", title: "Caldo verde" }))).toBe("Caldo verde");
  expect(itemText(customItem({ minutes: 40, dish: "Caldo verde" }))).toBe("Caldo verde");
  expect(itemText(customItem({ minutes: 40 }))).toBe("Recipe …01MB9Q");
});

test("a node without a name is named by its type and its own key", () => {
  expect(itemText(customItem({ status: "new", cookId: 3, recipe_id: 7 }))).toBe("Recipe 7");
  const order = { ...customItem({ status: "open", number: 10248 }), kind: "Plain node", labels: ["Order"] };
  expect(itemText(order as ItemSummaryFragment)).toBe("Order 10248");
});
