import { expect, test } from "vitest";
import { diffWords } from "./wordDiff";

test("changed words are marked, and the texts can be put together again", () => {
  const parts = diffWords("Pump Two is rebuilt.", "Pump Two is not rebuilt!");
  expect(parts).toContainEqual({ text: "Pump Two is ", change: "same" });
  const textOf = (change: string) => parts.filter((part) => part.change !== change).map(({ text }) => text);
  expect(textOf("added").join("")).toBe("Pump Two is rebuilt.");
  expect(textOf("removed").join("")).toBe("Pump Two is not rebuilt!");
});

test("a replaced phrase stays in one piece", () => {
  expect(diffWords("It is Carol Whitby", "It is Dev Patel")).toEqual([
    { text: "It is ", change: "same" },
    { text: "Carol Whitby", change: "removed" },
    { text: "Dev Patel", change: "added" },
  ]);
});

test("a number is a word", () => {
  expect(diffWords("for £3,850.", "for £4,000.")).toEqual([
    { text: "for ", change: "same" },
    { text: "£3,850", change: "removed" },
    { text: "£4,000", change: "added" },
    { text: ".", change: "same" },
  ]);
});

test("long texts without a common word are compared quickly", () => {
  const words = (prefix: string) =>
    Array.from({ length: 20_000 }, (_, index) => `${prefix}${index}`).join(" ");
  const parts = diffWords(words("a"), words("b"));
  expect(parts.map(({ change }) => change)).toEqual(["removed", "added"]);
});
