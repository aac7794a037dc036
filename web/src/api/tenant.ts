import type { QueryClient } from "@tanstack/react-query";
import { createContext, use } from "react";

/** The tenant whose data is shown; undefined while none is chosen. In a part of the page that shows one partition, that
 * follows a slash, as in `shop/user:ada`. So each partition has its own cached results and connection. */
export const TenantContext = createContext<string | undefined>(undefined);

export const useTenant = () => use(TenantContext);

/** Return the name of a tenant, and the partition that follows it. */
export function splitTenant(tenant: string | undefined): { name?: string; partition?: string } {
  const [name, ...rest] = tenant?.split("/") ?? [];
  return { name, partition: rest.join("/") || undefined };
}

/** Return whether the page covers each partition of its tenant, so that a position alone says nothing. */
export const useIsInEach = () => splitTenant(useTenant()).partition === "each";

/** Return a tenant with a value of the header `X-MemQL-Partition`; without one, the whole tenant. */
export function inPartition(tenant: string | undefined, partition: string | undefined): string | undefined {
  const { name } = splitTenant(tenant);
  return name && partition ? `${name}/${partition}` : name;
}

/** Read the data of a tenant again, in all its partitions. */
export function refreshTenant(queryClient: QueryClient, tenant: string | undefined): Promise<void> {
  const { name } = splitTenant(tenant);
  return queryClient.invalidateQueries({
    predicate: ({ queryKey: [first] }) => typeof first === "string" && splitTenant(first).name === name,
  });
}
