import { expect, test } from "vitest";
import type { ItemSummaryFragment } from "../api/operations";
import { countedKind, itemText } from "./kinds";

function customItem(
  properties: Record<string, unknown>,
  captionProperty: string,
  isCaptionKey = false,
): ItemSummaryFragment {
  const item = {
    id: "recipe_01MB9Q",
    kind: "Recipe",
    erased: false,
    properties,
    captionProperty,
    isCaptionKey,
  };
  return { __typename: "CustomItem", ...item } as unknown as ItemSummaryFragment;
}

test("an item of a declared kind is named by the text that the server has chosen", () => {
  expect(itemText(customItem({ cuisine: "Portuguese", title: "Caldo verde" }, "title"))).toBe("Caldo verde");
  expect(itemText(customItem({ title: "Soup", dish: "Caldo verde" }, "dish"))).toBe("Caldo verde");
  expect(itemText(customItem({ minutes: 40 }, "minutes"))).toBe("Recipe …01MB9Q");
});

test("a node without a name is named by its type and its own key", () => {
  expect(itemText(customItem({ status: "new", cookId: 3, recipe_id: 7 }, "recipe_id", true))).toBe(
    "Recipe 7",
  );
  const order = {
    ...customItem({ status: "open", number: 10248 }, "number", true),
    kind: "Plain node",
    labels: ["Order"],
  };
  expect(itemText(order as ItemSummaryFragment)).toBe("Order 10248");
});

test("a kind agrees with its number", () => {
  expect([1, 2].map((count) => countedKind("Memory", count))).toEqual(["Memory", "Memories"]);
  expect([1, 2].map((count) => countedKind("AgentAnswer", count))).toEqual(["Answer", "Answers"]);
  expect([1, 2].map((count) => countedKind("Person", count))).toEqual(["Person node", "Person nodes"]);
});
