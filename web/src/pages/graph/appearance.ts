import type Sigma from "sigma";
import type { StylesDeclaration } from "sigma/types";
import { resolveColors } from "./colors";

const THIN_OPACITY = 0.15;
const PALE_OPACITY = 0.35;
const CO_MENTION_OPACITY = 0.5;

/** Sigma only reads the attributes that `markItems` sets. It would call a function for all items whenever the pointer
 * meets a node, or the picture starts to move. */
export const STYLES: StylesDeclaration = {
  nodes: {
    x: { attribute: "x" },
    y: { attribute: "y" },
    size: { attribute: "size" },
    color: { attribute: "shownColor" },
    opacity: { attribute: "opacity" },
    zIndex: { attribute: "zIndex" },
  },
  edges: {
    head: { attribute: "head" },
    size: { attribute: "size" },
    color: { attribute: "shownColor" },
    opacity: { attribute: "opacity" },
    zIndex: { attribute: "zIndex" },
  },
};

/** Sigma sorts its items again only if it is told that `zIndex` changes. */
const CHANGES = { attributes: ["shownColor", "shownLabel", "opacity", "zIndex"] };

/** Let the marked nodes and the edges between them stand out; if there are none, show all alike. The other nodes become
 * pale with `keepsColors`, or else grey. */
export function markItems(
  graph: ReturnType<Sigma["getGraph"]>,
  marked: ReadonlySet<string>,
  keepsColors = false,
): void {
  const [weak, strong] = resolveColors(["var(--line)", "var(--line-strong)"]).values();
  const hasMarks = marked.size > 0;

  graph.updateEachNodeAttributes((id, node) => {
    const isMarked = !hasMarks || marked.has(id);
    return {
      ...node,
      shownColor: isMarked || keepsColors ? String(node.color) : weak,
      shownLabel: isMarked ? String(node.label) : "",
      opacity: !isMarked && keepsColors ? PALE_OPACITY : 1,
      zIndex: Number(isMarked),
    };
  }, CHANGES);

  const looks = {
    strong: { shownColor: strong, opacity: 1 },
    thick: { shownColor: weak, opacity: 1 },
    arrow: { shownColor: hasMarks ? weak : strong, opacity: 1 },
    coMention: { shownColor: strong, opacity: CO_MENTION_OPACITY / (hasMarks ? 3 : 1) },
    thin: { shownColor: strong, opacity: THIN_OPACITY / (hasMarks ? 4 : 1) },
  };
  graph.updateEachEdgeAttributes((_, edge, source, target) => {
    const isStrong = marked.has(source) && marked.has(target);
    return {
      ...edge,
      ...looks[isStrong ? "strong" : (edge.look as keyof typeof looks)],
      shownLabel: isStrong || !hasMarks ? String(edge.label ?? "") : "",
      zIndex: Number(isStrong),
    };
  }, CHANGES);
}
