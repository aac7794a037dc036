import { createRootRoute, retainSearchParams } from "@tanstack/react-router";
import type { ReadTimeSearch } from "../domain/readTime";
import { Failure, NotFound } from "./Failure";
import { Shell } from "./Shell";

/** Search parameters of every address: where, when and for whom data is read. */
export interface RootSearch extends ReadTimeSearch {
  tenant?: string;
  /** The user whose view is shown; see `viewedPrincipal`. */
  as?: string;
  /** What the pages show that can't merge the partitions of a tenant; see `PartitionChoice`. */
  partition?: string;
}

export const rootRoute = createRootRoute({
  validateSearch: (search: Record<string, unknown>): RootSearch => ({
    tenant: optionalText(search.tenant),
    as: optionalText(search.as),
    partition: optionalText(search.partition),
    asOf: optionalText(search.asOf),
    validAt: optionalText(search.validAt),
  }),
  search: { middlewares: [retainSearchParams(["tenant", "as", "partition", "asOf", "validAt"])] },
  component: Shell,
  errorComponent: Failure,
  notFoundComponent: NotFound,
});

/** Return a search parameter as text, or undefined if it is empty or no text. */
export function optionalText(value: unknown): string | undefined {
  return ["string", "number", "boolean"].includes(typeof value) ? String(value) || undefined : undefined;
}
