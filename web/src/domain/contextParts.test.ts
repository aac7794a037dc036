import { expect, test } from "vitest";
import { splitContext } from "./contextParts";

test("quoted lines stay with their message, and nothing is lost", () => {
  const text = "Profile of Ada\n[P1] Ada is vegetarian\n\n2026-05-04\n[1] Ada: See\n    > [2] below";
  const parts = splitContext(text);
  expect(parts.flatMap(({ label }) => label ?? [])).toEqual(["P1", "1"]);
  expect(parts.map((part) => part.text).join("\n")).toBe(text);
});
