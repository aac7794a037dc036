import { expect, test } from "vitest";
import { findLastAnswers, groupByWording, markCitations } from "./answers";

test("only cited labels in brackets are marked, and the text stays whole", () => {
  const text = "At 2 [2, 7], not 12 [12] [P1].";
  const parts = markCitations(text, new Set(["2", "P1"]));
  expect(parts.filter((part) => part.isLabel).map((part) => part.text)).toEqual(["2", "P1"]);
  expect(parts.map((part) => part.text).join("")).toBe(text);
});

test("versions with the same text are one wording", () => {
  const versions = ["nine", "nine", "ten", "nine"].map((text, index) => ({ version: index + 1, text }));
  const uses = [1, 2, 4].map((version) => ({ version, answer: version }));
  expect(groupByWording(versions, uses).map(({ first, answers }) => [first.version, answers])).toEqual([
    [1, [1, 2]],
    [3, []],
    [4, [4]],
  ]);
});

test("those whose last answer is outdated come first", () => {
  const answers = [
    { recipient: "ann", validFrom: "2026-03-03T00:00:00Z", outdated: false },
    { recipient: "ann", validFrom: "2026-03-01T00:00:00Z", outdated: true },
    { recipient: "bob", validFrom: "2026-03-02T00:00:00Z", outdated: true },
  ];
  expect(findLastAnswers(answers)).toEqual([answers[2], answers[0]]);
});
