import type { QueryClient } from "@tanstack/react-query";
import { createContext, use } from "react";

/** The tenant whose data is shown; undefined while none is chosen. In a part of the page that shows one partition, that
 * follows a slash, as in `shop/user:ada`. In a part that runs as an end user, their encoded ID follows the name, as in
 * `shop@ada`. So each partition and user has its own cached results and connection. */
export const TenantContext = createContext<string | undefined>(undefined);

export const useTenant = () => use(TenantContext);

/** Return the name of a tenant, and the end user and partition that follow it. */
export function splitTenant(tenant: string | undefined): {
  name?: string;
  endUser?: string;
  partition?: string;
} {
  const [first, ...rest] = tenant?.split("/") ?? [];
  const [name, user] = first?.split("@") ?? [];
  return { name, endUser: user && decodeURIComponent(user), partition: rest.join("/") || undefined };
}

/** Return whether the page covers each partition of its tenant, so that a position alone says nothing. */
export const useIsInEach = () => splitTenant(useTenant()).partition === "each";

/** Return a tenant with a value of the header `X-MemQL-Partition`; without one, the whole tenant. */
export function inPartition(tenant: string | undefined, partition: string | undefined): string | undefined {
  const { name, endUser } = splitTenant(tenant);
  // The server finds the journals of a user's requests.
  if (endUser) return tenant;
  return name && partition ? `${name}/${partition}` : name;
}

/** Return a tenant in which all requests have the rights of an end user. */
export function asEndUser(tenant: string | undefined, user: string): string {
  return `${splitTenant(tenant).name ?? ""}@${encodeURIComponent(user)}`;
}

/** Read the data of a tenant again, in all its partitions. */
export function refreshTenant(queryClient: QueryClient, tenant: string | undefined): Promise<void> {
  const { name } = splitTenant(tenant);
  return queryClient.invalidateQueries({
    predicate: ({ queryKey: [first] }) => typeof first === "string" && splitTenant(first).name === name,
  });
}
