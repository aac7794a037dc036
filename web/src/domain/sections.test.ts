import { expect, test } from "vitest";
import { plainContextLine, plainHeading, sectionExcerpt, sectionText } from "./sections";

const MEMORY = "Returns 📦 › `Time` limit\n\nWithin **14** days. Ask [us](a.md).";

test("a separator stands between the headings and the text", () => {
  expect(sectionText(MEMORY)).toBe("Returns 📦 › Time limit: Within 14 days. Ask us.");
  expect(plainHeading("1. Install")).toBe("1. Install");
});

test("an excerpt has no headings, wherever its passage begins", () => {
  expect(sectionExcerpt(MEMORY, { text: MEMORY, start: 0 })).toEqual({
    text: "Within 14 days. Ask us.",
    isStart: true,
  });
  expect(sectionExcerpt(MEMORY, { text: "Ask [us](a.md).", start: 46 })).toEqual({
    text: "Ask us.",
    isStart: false,
  });
});

test("a context's line keeps its label and its headings", () => {
  expect(plainContextLine("[1] § Stoves › Leaks: Ask [us](a.md).")).toBe("[1] § Stoves › Leaks: Ask us.");
  expect(plainContextLine("[2] Steps:\n    - **Pack** it.\n    - Send it.")).toBe(
    "[2] Steps:\n  • Pack it.\n  • Send it.",
  );
});
