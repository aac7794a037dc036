import { expect, test } from "vitest";
import { nextSort, parseItemSearch, toItemFilter, toItemOrder, toLifecycle } from "./itemSearch";

test("an address has only known parameters with a value", () => {
  expect(parseItemSearch({ kind: "Memory", text: "", author: 7, other: "x" })).toEqual({
    kind: "Memory",
    author: "7",
  });
});

test("the parameters become a filter, and its days are whole", () => {
  expect(toItemFilter({ kind: "Task", text: "tea", label: "home" })).toEqual({
    or: [{ text: { containsIgnoreCase: "tea" } }, { valuesContain: ["tea"] }],
    labels: { has: "home" },
  });
  const { validFrom } = toItemFilter({ from: "2026-02-28", to: "2026-02-28" });
  expect(validFrom).toEqual({
    gte: new Date(2026, 1, 28).toISOString(),
    lt: new Date(2026, 2, 1).toISOString(),
  });
  expect(toItemFilter({ from: "soon" })).toEqual({});
  expect(toLifecycle({ show: "forgotten" })).toEqual(["FORGOTTEN"]);
  expect(toLifecycle({ show: "x" })).toEqual(["CURRENT"]);
});

test("a second click on a column reverses its order", () => {
  expect(nextSort("TEXT", "-VALID_FROM")).toBe("-VALID_FROM");
  expect(nextSort("-VALID_FROM", "-VALID_FROM")).toBe("VALID_FROM");
  expect(nextSort("VALID_FROM", "-VALID_FROM")).toBe("-VALID_FROM");
  expect(toItemOrder("-VALID_FROM")).toEqual([{ field: "VALID_FROM", direction: "DESC" }]);
});
