import { createRoute } from "@tanstack/react-router";
import { lazyPage } from "../../shell/lazyPage";
import { rootRoute } from "../../shell/rootRoute";

export const importRoute = createRoute({
  getParentRoute: () => rootRoute,
  path: "/import",
  component: lazyPage(() => import("./ImportPage"), "ImportPage"),
});
