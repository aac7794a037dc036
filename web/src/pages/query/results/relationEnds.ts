import { createContext } from "react";
import { useRead } from "../../../api/hooks";
import { RelationEnds, type RelationEndsQuery } from "../../../api/operations";
import { useReadTime } from "../../../shell/useReadTime";
import type { ResultRow } from "./rows";
import { isRelation } from "./values";

/** Rows by which a table scrolls before the ends are read again. */
const BLOCK_ROWS = 50;
/** Ends that are read at once. Further ones are shown as IDs. */
const MAX_ENDS = 400;

type Ends = RelationEndsQuery["nodes"] | undefined;

export const RelationEndsContext = createContext<Ends>(undefined);

/** Read, in one request, the items at the ends of the relations in the rows from about `firstVisible` on. */
export function useRelationEnds(rows: readonly ResultRow[], firstVisible: number): Ends {
  const start = firstVisible - (firstVisible % BLOCK_ROWS);
  const values = rows.slice(start, start + 3 * BLOCK_ROWS).flatMap((row) => row.values.flat());
  const ends = values.filter(isRelation).flatMap(({ source, target }) => [source, target]);
  const ids = [...new Set(ends)].slice(0, MAX_ENDS);
  return useRead(RelationEnds, { ...useReadTime(), ids }, { isEnabled: ids.length > 0 }).data?.nodes;
}
