import { useQueryClient } from "@tanstack/react-query";
import { useEffect, useRef } from "react";
import { useSubscription } from "../api/hooks";
import { AnyChange } from "../api/operations";
import type { ConnectionState } from "../api/subscribe";
import { refreshTenant, useTenant } from "../api/tenant";
import { useReadTime } from "./useReadTime";

/** Milliseconds between two refreshes while data keeps changing, for example during an import. */
const INTERVAL = 1000;

/** Read the data of the page again when items of the tenant change, whoever changes them, and what failed when the server
 * can be reached again. Return the state of the connection; the past needs none. */
export function useChangeRefresh(): { state: ConnectionState | "unneeded" } {
  const queryClient = useQueryClient();
  const tenant = useTenant();
  const isPast = useReadTime().asOf !== undefined;
  const timer = useRef<ReturnType<typeof setTimeout>>(undefined);
  const { state } = useSubscription(
    AnyChange,
    {},
    () => {
      timer.current ??= setTimeout(() => {
        timer.current = undefined;
        void refreshTenant(queryClient, tenant);
      }, INTERVAL);
    },
    { isEnabled: !isPast },
  );
  useEffect(() => {
    if (state === "live")
      void queryClient.refetchQueries({ predicate: (query) => query.state.status === "error" });
  }, [state, queryClient]);
  return { state: isPast ? "unneeded" : state };
}
