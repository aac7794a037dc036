/** What the page shows, as search parameters of its address. Lists are separated by commas. */
export interface GraphSearch {
  /** Entities and the facts between them, the tenant's own nodes, items of all kinds, or the map of embeddings. See `showsFacts`
   * for the default. */
  show?: "facts" | "nodes" | "items" | "map";
  /** ID of the user to whose items the graph is limited. */
  user?: string;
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
  view?: "table";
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
const DEFAULT_SIZES = { facts: 40, nodes: 300, items: 1500, map: 1500 } as const;
/** Even a few entities can have many facts between them, which share their edges. */
const MIN_RELATIONS = 1200;
/** Steps of a path: relations, or facts and memories between entities, of which each has two relations. */
const PATH_STEPS = 6;

export function parseGraphSearch(search: Record<string, unknown>): GraphSearch {
  const text = (name: string) => (typeof search[name] === "string" ? search[name] || undefined : undefined);
  const minWeight = Number(search.minWeight);
  return {
    show: (["facts", "nodes", "items", "map"] as const).find((each) => each === search.show),
    q: typeof search.q === "number" ? String(search.q) : text("q"),
    user: ["number", "boolean"].includes(typeof search.user) ? String(search.user) : text("user"),
    around: text("around"),
    hops: search.hops === 0 ? 0 : undefined,
    kinds: text("kinds"),
    relations: text("relations"),
    minWeight: minWeight > 0 && minWeight <= 1 ? minWeight : undefined,
    size: SIZES.find((size) => size === search.size),
    color: search.color === "theme" ? "theme" : undefined,
    view: search.view === "table" ? "table" : undefined,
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

/** Return the variables with which the graph is read. `ownKinds` are those of the tenant's own nodes. */
export function graphVariables(search: GraphSearch, ownKinds: string[] = []) {
  const { around, hops, kinds, relations, minWeight = 0 } = search;
  const maxNodes = graphSize(search);
  return {
    around: around ? toList(around) : undefined,
    owner: search.user,
    hops: hops ?? 1,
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
