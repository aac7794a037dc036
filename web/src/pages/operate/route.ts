import { createRoute } from "@tanstack/react-router";
import { lazyPage } from "../../shell/lazyPage";
import { rootRoute } from "../../shell/rootRoute";

export const TABS = ["state", "keys", "accounts", "memory", "retention", "tenants", "settings"] as const;

export interface OperateSearch {
  /** The open tab; the state by default. */
  tab?: (typeof TABS)[number];
}

export const operateRoute = createRoute({
  getParentRoute: () => rootRoute,
  path: "/operate",
  validateSearch: ({ tab }: Record<string, unknown>): OperateSearch => ({
    tab: TABS.find((name) => name === tab),
  }),
  component: lazyPage(() => import("./OperatePage"), "OperatePage"),
});

export const clusterRoute = createRoute({
  getParentRoute: () => rootRoute,
  path: "/cluster",
  component: lazyPage(() => import("./ClusterPage"), "ClusterPage"),
});
