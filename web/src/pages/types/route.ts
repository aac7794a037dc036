import { createRoute } from "@tanstack/react-router";
import { lazyPage } from "../../shell/lazyPage";
import { rootRoute } from "../../shell/rootRoute";

export const typesRoute = createRoute({
  getParentRoute: () => rootRoute,
  path: "/types",
  component: lazyPage(() => import("./TypesPage"), "TypesPage"),
});
