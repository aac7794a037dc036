import { useMemo } from "react";
import { useRead } from "../../../api/hooks";
import { ReadRows } from "../../../api/operations";
import { useReadTime } from "../../../shell/useReadTime";
import { collectGraph, withCaptions, type ResultGraph, type ResultNode } from "./values";

/** Neighbours that expanding a node adds. */
export const MAX_NEIGHBOURS = 25;

const NEIGHBOURS = `UNWIND $ids AS id
CALL (id) { MATCH (a)-[r]-(b) WHERE elementId(a) = id AND NOT b:ModelClaim RETURN r, b LIMIT ${String(MAX_NEIGHBOURS + 1)} }
RETURN id, b, r`;
const NODES = "UNWIND $ids AS id MATCH (a) WHERE elementId(a) = id";
const CONNECTIONS = `${NODES} OPTIONAL MATCH (a)-[r]->(b) WHERE elementId(b) IN $ids RETURN a, collect(r)`;

/** Return the graph of a result with the neighbours of the `expanded` nodes and the ends of its relations. With
 * `isConnected` it has all relations between these nodes. `crowded` are the nodes that have more neighbours. */
export function useResultGraph(result: ResultGraph, expanded: readonly string[], isConnected: boolean) {
  const around = useRows(NEIGHBOURS, expanded);
  const { grown, crowded } = useMemo(() => {
    // Each partition has a copy of the organization's relations.
    const rows = [
      ...new Map(around.rows?.map((row) => [JSON.stringify(row.slice(-3)), row.slice(-3)])).values(),
    ];
    const lists = expanded.map((id) => rows.filter(([origin]) => origin === id));
    return {
      grown: collectGraph([
        result.nodes,
        result.relations,
        lists.map((list) => list.slice(0, MAX_NEIGHBOURS)),
      ]),
      crowded: expanded.filter((_, index) => (lists[index]?.length ?? 0) > MAX_NEIGHBOURS),
    };
  }, [result, expanded, around.rows]);
  const details = useRows(isConnected ? CONNECTIONS : `${NODES} RETURN a, []`, grown.ids);
  const graph = useMemo(() => {
    // Until they are read again, the rows may be those of nodes that are gone.
    const all = collectGraph([
      grown.nodes,
      grown.relations,
      details.rows?.filter((row) => grown.ids.includes((row.at(-2) as ResultNode).id)),
    ]);
    const shown = new Set(all.nodes.map(({ id }) => id));
    const relations = all.relations.filter(({ source, target }) => shown.has(source) && shown.has(target));
    return { nodes: all.nodes, relations, isCut: result.isCut || grown.isCut || all.isCut };
  }, [result, grown, details.rows]);
  return { graph, crowded, isPending: details.isPending, problem: around.problem ?? details.problem };
}

function useRows(query: string, ids: readonly string[]) {
  const { data, error, isPending } = useRead(
    ReadRows,
    { query, params: { ids }, ...useReadTime() },
    { isEnabled: ids.length > 0 },
  );
  const result = data?.memql;
  return result && "message" in result
    ? { isPending, problem: result.message }
    : { isPending, problem: error?.message, rows: withCaptions(result?.rows, result?.captions) };
}
