import { nodeQuery, relationQuery } from "../../domain/graphSchema";

/** What the page shows, as search parameters of its address. Lists are separated by commas. */
export interface GraphSearch {
  /** Entities and the facts between them, the tenant's own nodes, their schema, items of all kinds, or the map of
   * embeddings. See `showsFacts` for the default. */
  show?: "facts" | "nodes" | "schema" | "items" | "map";
  /** ID of the user to whose items the graph is limited. */
  user?: string;
  /** The label whose first nodes are shown; "" for nodes without one. */
  label?: string;
  /** With these, the first relations of that kind from `label` to `targetLabel` are shown instead. */
  relation?: string;
  targetLabel?: string;
  /** The question on the map. */
  q?: string;
  /** The items whose neighbours are shown; without it, the strongest part of the tenant is. */
  around?: string;
  /** `0`: only the items of `around`, such as those of a path. */
  hops?: 0;
  kinds?: string;
  relations?: string;
  minWeight?: number;
  size?: number;
  color?: "theme";
  view?: "dots" | "table";
  /** The selected item. */
  node?: string;
  /** An entity that is named together with the selected one: their sentences are shown. */
  with?: string;
  /** The ends of a path. */
  from?: string;
  to?: string;
}

export const SIZES = [40, 300, 1500, 5000] as const;
/** A graph of facts has only as many entities as a screen can name. */
const DEFAULT_SIZES = { facts: 40, nodes: 300, schema: 300, items: 1500, map: 1500 } as const;
/** Even a few entities can have many facts between them, which share their edges. */
const MIN_RELATIONS = 1200;
/** Steps of a path: relations, or facts and memories between entities, of which each has two relations. */
const PATH_STEPS = 6;

export function parseGraphSearch(search: Record<string, unknown>): GraphSearch {
  const text = (name: string) => (typeof search[name] === "string" ? search[name] || undefined : undefined);
  const label = (name: string) => (search[name] === "" ? "" : text(name));
  const minWeight = Number(search.minWeight);
  return {
    show: (["facts", "nodes", "schema", "items", "map"] as const).find((each) => each === search.show),
    q: typeof search.q === "number" ? String(search.q) : text("q"),
    user: ["number", "boolean"].includes(typeof search.user) ? String(search.user) : text("user"),
    label: label("label"),
    relation: text("relation"),
    targetLabel: label("targetLabel"),
    around: text("around"),
    hops: search.hops === 0 ? 0 : undefined,
    kinds: text("kinds"),
    relations: text("relations"),
    minWeight: minWeight > 0 && minWeight <= 1 ? minWeight : undefined,
    size: SIZES.find((size) => size === search.size),
    color: search.color === "theme" ? "theme" : undefined,
    view: (["dots", "table"] as const).find((each) => each === search.view),
    node: text("node"),
    with: text("with"),
    from: text("from"),
    to: text("to"),
  };
}

export const toList = (text: string | undefined) => text?.split(",").filter(Boolean) ?? [];
export const fromList = (values: readonly string[]) => values.join(",") || undefined;

/** Return whether the address leaves out items that the tenant has. */
export function isFiltered({ around, kinds, relations, minWeight }: GraphSearch): boolean {
  return Boolean(around ?? kinds ?? relations ?? minWeight);
}

/** Return whether the graph has entities and facts. By default it has, unless the address selects among all items. */
export function showsFacts(search: GraphSearch): boolean {
  return search.show ? search.show === "facts" : !isFiltered(search) && !search.color;
}

export const graphContent = (search: GraphSearch) => search.show ?? (showsFacts(search) ? "facts" : "items");

export const graphSize = (search: GraphSearch) => search.size ?? DEFAULT_SIZES[graphContent(search)];

/** Return the variables with which a path is read, apart from its ends. */
export function pathVariables(search: GraphSearch) {
  return showsFacts(search)
    ? { maxHops: 2 * PATH_STEPS, relationKinds: ["SUBJECT", "OBJECT", "MENTIONS"] }
    : { maxHops: PATH_STEPS };
}

/** Return the query for the part of the schema that was clicked; undefined if the graph has something else. */
export function sampleQuery(search: GraphSearch): string | undefined {
  const { label, relation, targetLabel = "" } = search;
  if (search.show !== "nodes" || label === undefined || search.around) return undefined;
  if (!relation) return nodeQuery(label, graphSize(search));

  // Each relation may bring two nodes.
  return relationQuery({ source: label, name: relation, target: targetLabel }, graphSize(search) / 2);
}

/** Return the variables with which the graph is read. `ownKinds` are those of the tenant's own nodes. */
export function graphVariables(search: GraphSearch, ownKinds: string[] = []) {
  const { around, hops, kinds, relations, minWeight = 0 } = search;
  const maxNodes = graphSize(search);
  const query = sampleQuery(search);
  return {
    query,
    around: around ? toList(around) : undefined,
    owner: search.user,
    hops: query ? 0 : (hops ?? 1),
    kinds: search.show === "nodes" ? ownKinds : kinds ? toList(kinds) : undefined,
    relationKinds: relations ? toList(relations) : undefined,
    minWeight,
    maxNodes,
    maxRelations: Math.max(4 * maxNodes, MIN_RELATIONS),
    factsAsRelations: showsFacts(search),
  };
}

/** Return the search after the neighbours of an item were shown, or hidden again. */
export function toggleExpanded(search: GraphSearch, id: string): GraphSearch {
  const expanded = toList(search.around);
  const around = expanded.includes(id) ? expanded.filter((each) => each !== id) : [...expanded, id];
  return { ...search, hops: undefined, around: fromList(around), node: id };
}
