import { expect, test } from "vitest";
import { listNewHeadings, shortenOutline } from "./outline";

test("a section shows the headings that the one before it lacks", () => {
  expect(listNewHeadings(["A", "B"], ["A", "B"])).toEqual([]);
  expect(listNewHeadings(["A", "C"], ["A", "B"])).toEqual([{ text: "C", level: 2 }]);
  expect(listNewHeadings(["D", "B"], ["A", "B"]).map(({ text }) => text)).toEqual(["D", "B"]);
});

test("long contents keep the headings of the shown part, and reach to the end", () => {
  const outline = Array.from({ length: 5_000 }, (_, index) => ({
    text: "",
    level: 1,
    sectionId: String(index),
  }));
  const ids = shortenOutline(outline, new Set(["7", "8"])).map(({ sectionId }) => Number(sectionId));
  expect(ids.length).toBeLessThanOrEqual(202);
  expect(ids).toEqual(expect.arrayContaining([7, 8]));
  expect(ids.at(-1)).toBeGreaterThan(4_800);
});
