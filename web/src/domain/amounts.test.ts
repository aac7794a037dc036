import { expect, test } from "vitest";
import { formatAmount, formatDay } from "./amounts";

test.each([
  [4.2, "GBP", "£4.20"],
  [15, "EUR", "€15"],
  [12.5, "MONEY", "12.50"],
  [8579, "steps", "8,579 steps"],
  [3, null, "3"],
])("%s %s is written as %s", (value, unit, written) => {
  expect(formatAmount(value, unit, "en-GB")).toBe(written);
});

test("a day stands for its period", () => {
  const written = [null, "month", "year"].map((period) => formatDay("2026-06-01", period, "en-GB"));
  expect(written).toEqual(["1 Jun", "Jun", "2026"]);
});
