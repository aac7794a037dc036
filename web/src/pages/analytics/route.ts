import { createRoute } from "@tanstack/react-router";
import { lazyPage } from "../../shell/lazyPage";
import { rootRoute } from "../../shell/rootRoute";

const DAYS = [1, 7, 30, 90, 365];

export interface AnalyticsSearch {
  show?: "performance";
  /** The period, up to the end of today; everything by default. */
  days?: number;
  /** Items count when they happened by default. */
  by?: "recorded";
}

export const analyticsRoute = createRoute({
  getParentRoute: () => rootRoute,
  path: "/analytics",
  validateSearch: ({ show, days, by }: Record<string, unknown>): AnalyticsSearch => ({
    show: show === "performance" ? show : undefined,
    days: DAYS.find((count) => count === days),
    by: by === "recorded" ? by : undefined,
  }),
  component: lazyPage(() => import("./AnalyticsPage"), "AnalyticsPage"),
});
