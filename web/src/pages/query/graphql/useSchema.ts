import { useQuery } from "@tanstack/react-query";
import {
  buildClientSchema,
  getIntrospectionQuery,
  type GraphQLSchema,
  type IntrospectionQuery,
} from "graphql";
import type { ApiError } from "../../../api/errors";
import type { Operation } from "../../../api/operation";
import { request } from "../../../api/request";
import { inPartition, useTenant } from "../../../api/tenant";

const Introspection: Operation<IntrospectionQuery, object> = {
  name: "IntrospectionQuery",
  text: getIntrospectionQuery({ inputValueDeprecation: true }),
};

/** Return the schema of the server, which is the same for all tenants, or the tenant's own one at `path`. */
export function useSchema(path: string | undefined) {
  const tenant = inPartition(useTenant(), undefined);
  const owner = path && tenant;
  return useQuery<GraphQLSchema, ApiError>({
    queryKey: ["graphql schema", owner],
    queryFn: async () => buildClientSchema(await request({ ...Introspection, path }, {}, owner)),
    // Each change of the schema creates the editor again.
    refetchOnWindowFocus: false,
    ...(!path && { staleTime: Infinity, gcTime: Infinity }),
  });
}
