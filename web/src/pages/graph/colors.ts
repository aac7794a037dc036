import { useSyncExternalStore } from "react";
import type { GraphViewQuery } from "../../api/operations";
import { mainLabel } from "../../drawing/labels";
import { text } from "./text";

type Graph = GraphViewQuery["graph"];

export interface LegendEntry {
  key: string;
  label: string;
  /** A CSS colour. */
  color: string;
  /** The number of its nodes, if it stands for one label. */
  count?: number;
}

const MAX_THEMES = 10;
const OTHER = "--kind-other";
const CATEGORY_COLORS = new Map([
  ["person", "--kind-entity"],
  ["agent", "--kind-proposal"],
  ["place", "--kind-goal"],
  ["organization", "--kind-memory"],
  ["product", "--kind-insight"],
  ["work", "--kind-fact"],
  ["event", "--kind-task"],
  ["task", "--kind-task"],
  ["goal", "--danger"],
  ["thread", "--text"],
]);

/** Return the colours of a graph's nodes, and what they mean, the most frequent first. Own nodes are coloured
 * by their labels also among other kinds; `colorOf` has the colours of both. */
export function colorNodes(
  graph: Graph,
  by: "kind" | "theme" | "category",
  colorOf: (label: string) => string = () => `var(${OTHER})`,
): { legend: LegendEntry[]; colors: string[] } {
  const keys = graph.nodes.map((node) =>
    by === "category" && ["Task", "Goal"].includes(node.kind)
      ? node.kind.toLowerCase()
      : by === "kind"
        ? mainLabel(node.kind, node.category)
        : String(node[by] ?? ""),
  );
  const counts = new Map<string, number>();
  for (const key of keys) counts.set(key, (counts.get(key) ?? 0) + 1);
  const frequent = [...counts.keys()].sort((a, b) => (counts.get(b) ?? 0) - (counts.get(a) ?? 0));
  const legend =
    by === "kind"
      ? frequent.map((key) => ({
          key,
          label: key || text.noLabel,
          color: colorOf(key),
          count: counts.get(key),
        }))
      : by === "category"
        ? categoryLegend(frequent)
        : themeLegend(
            graph,
            frequent.filter((key) => key !== ""),
            counts.has(""),
          );
  const byKey = new Map(legend.map(({ key, color }) => [key, color]));
  return { legend, colors: keys.map((key) => byKey.get(key) ?? `var(${OTHER})`) };
}

/** Categories are free text: those without a colour of their own share one entry. */
function categoryLegend(keys: string[]): LegendEntry[] {
  const known = keys.flatMap((key) => {
    const color = CATEGORY_COLORS.get(key);
    return color ? [{ key, label: key, color: `var(${color})` }] : [];
  });
  const others = { key: "", label: text.otherCategories, color: `var(${OTHER})` };
  return known.length < keys.length ? [...known, others] : known;
}

/** Neighbouring hues are far apart, and light enough for both backgrounds. */
function distinctColor(index: number): string {
  return `hsl(${String(Math.round((index * 137.5) % 360))} 60% 50%)`;
}

function themeLegend(graph: Graph, keys: string[], hasOthers: boolean): LegendEntry[] {
  const themes = keys.slice(0, MAX_THEMES).map((key, index) => ({
    key,
    label: graph.themes[Number(key)]?.label ?? key,
    color: distinctColor(index),
  }));
  const label = keys.length > MAX_THEMES ? text.otherThemes : text.noTheme;
  return hasOthers || keys.length > MAX_THEMES
    ? [...themes, { key: "", label, color: `var(${OTHER})` }]
    : themes;
}

/** Return CSS colours as `rgb(…)`, which WebGL needs. */
export function resolveColors(colors: Iterable<string>): Map<string, string> {
  const probe = document.body.appendChild(document.createElement("span"));
  const resolved = new Map<string, string>();
  for (const color of new Set(colors)) {
    probe.style.color = color;
    resolved.set(color, getComputedStyle(probe).color);
  }
  probe.remove();
  return resolved;
}

/** Return a value that changes whenever the page becomes light or dark. */
export function useColorScheme(): string {
  return useSyncExternalStore(subscribeToScheme, () => getComputedStyle(document.body).backgroundColor);
}

function subscribeToScheme(onChange: () => void): () => void {
  const media = matchMedia("(prefers-color-scheme: dark)");
  const observer = new MutationObserver(onChange);
  media.addEventListener("change", onChange);
  observer.observe(document.documentElement, { attributeFilter: ["data-theme"] });
  return () => {
    media.removeEventListener("change", onChange);
    observer.disconnect();
  };
}
