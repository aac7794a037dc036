import { createRoute } from "@tanstack/react-router";
import { lazyPage } from "../../shell/lazyPage";
import { rootRoute } from "../../shell/rootRoute";

interface SharingSearch {
  /** ID of an item for which the dialog opens. */
  item?: string;
  /** Its owner. */
  owner?: string;
}

const readText = (value: unknown) =>
  typeof value === "string" || typeof value === "number" ? String(value) : undefined;

export const sharingRoute = createRoute({
  getParentRoute: () => rootRoute,
  path: "/sharing",
  validateSearch: ({ item, owner }: Record<string, unknown>): SharingSearch => ({
    item: readText(item),
    owner: readText(owner),
  }),
  component: lazyPage(() => import("./SharingPage"), "SharingPage"),
});
