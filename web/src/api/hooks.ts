import {
  keepPreviousData,
  useMutation,
  useQuery,
  useQueryClient,
  type UseMutationResult,
  type UseQueryResult,
} from "@tanstack/react-query";
import { useEffect, useEffectEvent, useState } from "react";
import type { ApiError } from "./errors";
import type { Operation } from "./operation";
import { actingFor, request } from "./request";
import { subscribe, type ConnectionState } from "./subscribe";
import { refreshTenant, useTenant } from "./tenant";

/** Read data in the current tenant. It is read again when something changes; meanwhile the old data stays.
 *
 * With `isEnabled: false` nothing is read yet. With `user`, it is read as that user. `pollMs` says after
 * how long a result is read again. */
export function useRead<Result, Variables>(
  operation: Operation<Result, Variables>,
  variables: Variables,
  {
    isEnabled = true,
    user,
    pollMs,
  }: { isEnabled?: boolean; user?: string; pollMs?: (result: Result) => number | false } = {},
): UseQueryResult<Result, ApiError> {
  const tenant = useTenant();
  return useQuery<Result, ApiError>({
    queryKey: [tenant, operation.name, variables, user],
    queryFn: ({ signal }) =>
      request(operation, variables, tenant, signal, user ? actingFor(user) : undefined),
    placeholderData: keepPreviousData,
    enabled: isEnabled,
    refetchInterval: ({ state }) => (pollMs && state.data ? pollMs(state.data) : false),
  });
}

/** Run a mutation in the current tenant, and then read all data of the page again.
 *
 * Use `unwrap` on the field of the result: a refused write is a result too. */
export function useWrite<Result, Variables>(
  operation: Operation<Result, Variables>,
): UseMutationResult<Result, ApiError, Variables> {
  const tenant = useTenant();
  const queryClient = useQueryClient();
  return useMutation<Result, ApiError, Variables>({
    mutationFn: (variables) => request(operation, variables, tenant),
    onSuccess: () => refreshTenant(queryClient, tenant),
  });
}

/** Receive the messages of a subscription while the component is shown. Returns the state of the connection.
 *
 * With `isEnabled: false` nothing is received, and the next start continues after `variables.after`. */
export function useSubscription<Result extends object, Variables extends { after?: string | null }>(
  operation: Operation<Result, Variables>,
  variables: Variables,
  onMessage: (result: Result) => void,
  { isEnabled = true }: { isEnabled?: boolean } = {},
): { state: ConnectionState; problem?: string } {
  const tenant = useTenant();
  const [status, setStatus] = useState<{ state: ConnectionState; problem?: string }>({ state: "waiting" });
  const receive = useEffectEvent(onMessage);
  const key = JSON.stringify(variables);
  useEffect(() => {
    if (!isEnabled) return;
    return subscribe(operation, JSON.parse(key) as Variables, tenant, {
      onMessage: (result) => receive(result),
      onStateChange: (state, problem) => setStatus({ state, problem }),
    });
  }, [operation, key, tenant, isEnabled]);
  return status;
}
