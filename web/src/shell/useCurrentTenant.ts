import { useQuery } from "@tanstack/react-query";
import { useNavigate, useSearch } from "@tanstack/react-router";
import { useEffect } from "react";
import { Tenants } from "../api/operations";
import { request } from "../api/request";
import { defaultTenant } from "../domain/defaultTenant";
import { useScope, useSession } from "./session";

const STORAGE_KEY = "memql.tenant";
const TENANTS_POLL_MS = 1000;

/** Return the tenant of the address, all that the caller may open, and for administrators its number of partitions.
 *
 * An address without a tenant gets one, so that it shows the same to whoever receives it. */
export function useCurrentTenant(): {
  tenant: string | undefined;
  tenants: string[];
  partitionCount: number;
} {
  const { caller, isLoadingExamples } = useSession();
  const search = useSearch({ from: "__root__" });
  const navigate = useNavigate();
  const isAdministrator = useScope("ADMIN");
  const { data } = useQuery({
    queryKey: ["tenants"],
    queryFn: () => request(Tenants, {}, undefined),
    enabled: isAdministrator,
    refetchInterval: isLoadingExamples && TENANTS_POLL_MS,
  });
  const tenants = data?.tenants ?? [];
  const selected = caller.tenant ?? search.tenant;
  // Before the first example has arrived, the empty default tenant would be chosen.
  const isTooEarly = isLoadingExamples && !tenants.some(({ position }) => position);
  const isListed = (data !== undefined && !isTooEarly) || !isAdministrator;
  const initial = isListed
    ? (defaultTenant(tenants, localStorage.getItem(STORAGE_KEY)) ?? "default")
    : undefined;

  useEffect(() => {
    if (selected) localStorage.setItem(STORAGE_KEY, selected);
    else if (initial)
      void navigate({ to: ".", search: (old) => ({ ...old, tenant: initial }), replace: true });
  }, [selected, initial, navigate]);
  const partitionCount = tenants.find(({ name }) => name === selected)?.partitions ?? 0;
  return { tenant: selected, tenants: tenants.map(({ name }) => name), partitionCount };
}
