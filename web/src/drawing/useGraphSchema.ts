import { useQuery } from "@tanstack/react-query";
import { unwrap, type ApiError } from "../api/errors";
import { ReadRows } from "../api/operations";
import { request } from "../api/request";
import { useTenant } from "../api/tenant";
import { useReadTime } from "../shell/useReadTime";
import { parseSchema, type GraphSchema } from "../domain/graphSchema";

/** Nodes and relations up to which each change of the tenant counts them again: that reads all own ones. */
const MAX_REFRESHED = 20_000;

/** Read the labels and relations that the caller sees. */
export function useGraphSchema() {
  const tenant = useTenant();
  const variables = {
    query: "CALL db.schema() YIELD type, pattern, count, properties, unique",
    ...useReadTime(),
  };
  return useQuery<GraphSchema, ApiError>({
    queryKey: [tenant, "graph schema", variables],
    queryFn: async ({ signal }) =>
      parseSchema(unwrap((await request(ReadRows, variables, tenant, signal)).memql).rows),
    staleTime: ({ state: { data, error } }) => {
      const size = data ? [...data.labels, ...data.relations].reduce((sum, { count }) => sum + count, 0) : 0;
      return error || size > MAX_REFRESHED ? "static" : 0;
    },
  });
}
