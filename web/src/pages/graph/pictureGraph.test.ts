import { expect, test } from "vitest";
import type { GraphViewQuery } from "../../api/operations";
import { fitsPicture, MAX_PICTURE_NODES, toPictureGraph } from "./pictureGraph";

const node = (id: string, kind: string, category: string | null = null) => ({
  id,
  kind,
  category,
  label: id,
});
const GRAPH = {
  nodes: [node("Ada", "Entity"), node("Chai", "Plain node", "Product"), node("Ada likes Chai", "Memory")],
  relations: [
    { kind: "OBJECT", label: "likes", source: 0, target: 1 },
    { kind: "OBJECT", label: "sells", source: 0, target: 1 },
    { kind: "MENTIONS", label: null, source: 2, target: 0 },
  ],
  coMentions: [{ source: 1, target: 2 }],
} as unknown as GraphViewQuery["graph"];

test("an arrow has the words of its facts or else its kind, and a co-mention is a line", () => {
  expect(toPictureGraph(GRAPH, []).relations).toMatchObject([
    { source: "Chai", target: "Ada likes Chai", isLine: true },
    { source: "Ada", target: "Chai", kind: "likes, sells" },
    { source: "Ada likes Chai", target: "Ada", kind: "MENTIONS" },
  ]);
});

test("names are in circles, and sentences on cards", () => {
  expect(toPictureGraph(GRAPH, ["red", "green", "blue"]).nodes).toMatchObject([
    { label: "Entity", color: "red", isCard: false },
    { label: "Product", color: "green", isCard: false },
    { label: "Memory", color: "blue", isCard: true },
  ]);
});

test("a large graph doesn't fit a picture", () => {
  const nodes = Array.from({ length: MAX_PICTURE_NODES }, () => GRAPH.nodes).flat();
  expect(fitsPicture(GRAPH)).toBe(true);
  expect(fitsPicture({ ...GRAPH, nodes })).toBe(false);
});
