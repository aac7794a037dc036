import { createRoute } from "@tanstack/react-router";
import { lazyPage } from "../../shell/lazyPage";
import { rootRoute } from "../../shell/rootRoute";

interface AnswersSearch {
  show?: "outdated" | "wrong";
}

export const answersRoute = createRoute({
  getParentRoute: () => rootRoute,
  path: "/answers",
  validateSearch: ({ show }: Record<string, unknown>): AnswersSearch => ({
    show: show === "outdated" || show === "wrong" ? show : undefined,
  }),
  component: lazyPage(() => import("./AnswersPage"), "AnswersPage"),
});

export const consequencesRoute = createRoute({
  getParentRoute: () => rootRoute,
  path: "/consequences/$id",
  component: lazyPage(() => import("./ConsequencesPage"), "ConsequencesPage"),
});
