import { useSearch } from "@tanstack/react-router";
import { lazy } from "react";
import { MemqlView } from "./MemqlView";
import { AsChosenUser } from "./RunAs";

const GraphqlView = lazy(() => import("./graphql/GraphqlView"));

export function QueryPage() {
  const { language } = useSearch({ from: "/query" });
  return <AsChosenUser>{language === "graphql" ? <GraphqlView /> : <MemqlView />}</AsChosenUser>;
}
