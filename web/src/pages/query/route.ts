import { createRoute } from "@tanstack/react-router";
import { lazyPage } from "../../shell/lazyPage";
import { optionalText, rootRoute } from "../../shell/rootRoute";

export type ResultView = "graph" | "table" | "json" | "plan";

export interface QuerySearch {
  /** The query whose result is shown. */
  q?: string;
  /** Values of its parameters. */
  params?: Record<string, unknown>;
  view?: ResultView;
  /** The language of the query; MemQL by default. */
  language?: "graphql";
  /** For GraphQL, the API of the tenant's type definitions in place of the main one. */
  api?: "app";
  /** The end user with whose rights queries run. */
  runAs?: string;
}

export const queryRoute = createRoute({
  getParentRoute: () => rootRoute,
  path: "/query",
  validateSearch: ({ q, params, view, language, api, runAs }: Record<string, unknown>): QuerySearch => ({
    q: optionalText(q),
    params: isObject(params) ? params : undefined,
    view: (["graph", "table", "json", "plan"] as const).find((each) => each === view),
    language: language === "graphql" ? language : undefined,
    api: api === "app" ? api : undefined,
    runAs: optionalText(runAs)?.trim() || undefined,
  }),
  component: lazyPage(() => import("./QueryPage"), "QueryPage"),
});

function isObject(value: unknown): value is Record<string, unknown> {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}
