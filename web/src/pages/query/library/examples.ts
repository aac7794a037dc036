import { suggestQueries } from "../../../domain/graphSchema";
import { useGraphSchema } from "../../../drawing/useGraphSchema";
import file from "./examples.memql?raw";

/** Queries for a first look, which work on any data. */
const examples: readonly string[] = file
  .trim()
  .split("\n---\n")
  .map((query) => query.replace(/^\/\/ \w+ :\w+ — /, "// "));

/** Return the examples, first those about the tenant's own graph. */
export function useExamples(): readonly string[] {
  const schema = useGraphSchema().data;
  return [...(schema ? suggestQueries(schema) : []), ...examples];
}
