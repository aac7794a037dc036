import { expect, test } from "vitest";
import { findNearest } from "./directions";

test("an arrow leads to the nearest place in its direction", () => {
  const middle = { id: "middle", x: 0, y: 0 };
  const places = [
    middle,
    { id: "right", x: 3, y: 1 },
    { id: "far right", x: 5, y: 0 },
    { id: "above", x: 1, y: 2 },
    { id: "left", x: -1, y: -0.5 },
  ];
  const find = (arrow: string) => findNearest(places, middle, arrow)?.id;
  expect(find("ArrowRight")).toBe("right");
  expect(find("ArrowUp")).toBe("above");
  expect(find("ArrowLeft")).toBe("left");
  expect(find("ArrowDown")).toBeUndefined();
});
