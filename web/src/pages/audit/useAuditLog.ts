import { useInfiniteQuery } from "@tanstack/react-query";
import { useState } from "react";
import type { ApiError } from "../../api/errors";
import { useSubscription } from "../../api/hooks";
import { AuditPage, NewAuditRecords, type AuditPageQuery } from "../../api/operations";
import { request } from "../../api/request";
import { useIsInEach, useTenant } from "../../api/tenant";
import { useReadTime } from "../../shell/useReadTime";
import type { AuditSearch } from "./route";

/** Commands by which the server updates its counts. They would bury the rest, and are shown only if selected. */
const COUNT_UPDATES = ["foldState", "recordUse"];

const CONSOLIDATION = "memql:consolidation";

/** Return what tells a record from those of other partitions. */
export const placeOf = ({ partition, position }: { partition: string | null; position: number }) =>
  `${partition ?? ""} ${position}`;

/** Read the records that match the filters, newest first.
 *
 * Records that are written later are only counted, so that the list doesn't move while it is read. */
export function useAuditLog({ actor, command, item, since, until, withoutServer }: AuditSearch) {
  const tenant = useTenant();
  const { asOf } = useReadTime();
  const [start, setStart] = useState(0);
  const exceptCommands = command ? null : COUNT_UPDATES;
  const exceptActors = withoutServer ? [CONSOLIDATION] : null;
  const filters = { actor, command, exceptCommands, exceptActors, item, since, until, asOf };
  // The key doesn't begin with the tenant, whose data is read again after each change.
  const queryKey = ["audit", tenant, filters, start];
  const log = useInfiniteQuery<
    AuditPageQuery["audit"],
    ApiError,
    AuditPageQuery["audit"][],
    unknown[],
    string | null
  >({
    queryKey,
    queryFn: async ({ pageParam, signal }) =>
      (await request(AuditPage, { ...filters, after: pageParam }, tenant, signal)).audit,
    initialPageParam: null,
    getNextPageParam: ({ pageInfo }) => (pageInfo.hasNextPage ? pageInfo.endCursor : null),
    select: ({ pages }) => pages,
    staleTime: Infinity,
    gcTime: 0,
  });

  const position = log.data?.[0]?.position;
  const newer = useNewerRecords({ ...filters, withoutServer }, position, start);
  // The lines quote items, so an erasure can't wait until the reader asks for new records.
  useSubscription(NewAuditRecords, { commands: ["erase"], after: null }, ({ auditRecorded }) => {
    if ("position" in auditRecorded) void log.refetch();
  });

  return { log, newerCount: newer, showNewer: () => setStart((old) => old + 1) };
}

/** Return the number of matching records after a position, while they are written. */
function useNewerRecords(
  filters: AuditSearch & { asOf?: object },
  position: number | undefined,
  start: number,
): number {
  const [latest, setLatest] = useState<{ since: string; positions: readonly string[] }>();
  const since = `${start} ${position ?? ""}`;
  const { actor, command, item, until, asOf, withoutServer } = filters;
  useSubscription(
    NewAuditRecords,
    {
      actors: actor ? [actor] : null,
      commands: command ? [command] : null,
      after: useIsInEach() ? null : String(position),
    },
    ({ auditRecorded }) => {
      if (!("position" in auditRecorded) || position === undefined) return;
      const { ids } = auditRecorded;
      const recorded = placeOf(auditRecorded);
      if (item && !ids.includes(item)) return;
      if (withoutServer && auditRecorded.actor === CONSOLIDATION) return;
      if (!command && COUNT_UPDATES.includes(auditRecorded.command)) return;
      setLatest((old) => ({
        since,
        positions: [...new Set([...(old?.since === since ? old.positions : []), recorded])],
      }));
    },
    { isEnabled: position !== undefined && !asOf && !until },
  );
  return latest?.since === since ? latest.positions.length : 0;
}
