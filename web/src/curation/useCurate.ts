import { useMutation, useQueryClient, type UseMutationResult } from "@tanstack/react-query";
import { ApiError, unwrap } from "../api/errors";
import { RunWrites, type WriteInput } from "../api/operations";
import { journalOf, request } from "../api/request";
import { inPartition, refreshTenant, useTenant } from "../api/tenant";
import { useNotify } from "./notices";
import { text } from "./text";

interface Change {
  writes: WriteInput[];
  /** What was done, for the notice with the undo. It may depend on the number of writes that weren't refused. */
  done: string | ((count: number) => string);
  /** Write all as one record, or nothing. */
  isAtomic?: boolean;
}

/** Run writes, and offer to undo them. Returns the positions of their records. If some of them are refused, the others are done and the first refusal is
 * thrown. */
export function useCurate(): UseMutationResult<number[], ApiError, Change> {
  const tenant = useTenant();
  const queryClient = useQueryClient();
  const notify = useNotify();
  return useMutation<number[], ApiError, Change>({
    mutationFn: async ({ writes, done, isAtomic = false }) => {
      const response = await request(RunWrites, { writes, atomic: isAtomic }, tenant);
      const journal = journalOf(response);
      const positions = new Set<number>();
      let problem: unknown;
      for (const result of unwrap(response.writeBatch).results) {
        try {
          const receipt = unwrap(result);
          if (receipt.unchangedIds.length < receipt.ids.length) positions.add(receipt.position);
        } catch (error) {
          problem ??= error;
        }
      }
      if (positions.size)
        notify({
          text: typeof done === "string" ? done : done(positions.size),
          tenant: inPartition(tenant, journal),
          // The response doesn't say which of several journals a position belongs to.
          positions: journal === "each" ? [] : [...positions],
        });
      else if (!problem) notify({ text: text.unchanged, tenant, positions: [] });
      if (problem) throw problem;
      return [...positions];
    },
    onSettled: () => void refreshTenant(queryClient, tenant),
  });
}
