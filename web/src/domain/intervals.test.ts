import { expect, test } from "vitest";
import { intervalNamer, startOfLastDays } from "./intervals";

test("the last days begin at midnight of the reader", () => {
  const now = new Date("2026-03-10T22:00:00Z");
  expect(startOfLastDays(1, now, 19_800)).toBe("2026-03-10T18:30:00.000Z");
  expect(startOfLastDays(7, now, -28_800)).toBe("2026-03-04T08:00:00.000Z");
});

test("an interval is named at the offset at which the period was divided", () => {
  expect(intervalNamer("MONTH", 7200, "en")("2025-12-31T22:00:00Z")).toBe("Jan 2026");
});
