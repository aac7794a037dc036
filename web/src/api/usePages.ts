import { keepPreviousData, useInfiniteQuery, type InfiniteData } from "@tanstack/react-query";
import type { ApiError } from "./errors";
import type { Operation } from "./operation";
import { actingFor, request } from "./request";
import { useTenant } from "./tenant";

interface Connection<Row> {
  nodes: readonly Row[];
  pageInfo: {
    hasNextPage: boolean;
    endCursor: string | null;
    hasPreviousPage?: boolean;
    startCursor?: string | null;
  };
}

/** Which page to read: the first rows after a cursor, or the last ones before it. */
export interface PageVariables {
  first?: number | null;
  after?: string | null;
  last?: number | null;
  before?: string | null;
}

interface PagesOptions<Result, Row> {
  /** Return the list in the result of a page. */
  connection: (result: Result) => Connection<Row> | null | undefined;
  size: number;
  /** Start after this cursor, and not at the beginning. */
  start?: string | null;
  isEnabled?: boolean;
  /** Read as this user. */
  user?: string;
}

/** Read a list page by page, in both directions. `rows` are those of all pages so far.
 *
 * `refetch` reads them again, as happens when something changes. */
export function usePages<Result, Variables extends PageVariables, Row>(
  operation: Operation<Result, Variables>,
  variables: Omit<Variables, keyof PageVariables>,
  { connection, size, start, isEnabled = true, user }: PagesOptions<Result, Row>,
) {
  const tenant = useTenant();
  const query = useInfiniteQuery<Result, ApiError, InfiniteData<Result>, readonly unknown[], PageVariables>({
    queryKey: [tenant, operation.name, "pages", variables, size, start, user],
    queryFn: ({ pageParam, signal }) =>
      request(
        operation,
        { ...variables, ...pageParam } as Variables,
        tenant,
        signal,
        user ? actingFor(user) : undefined,
      ),
    initialPageParam: { first: size, after: start },
    getNextPageParam: (page) => {
      const info = connection(page)?.pageInfo;
      return info?.hasNextPage ? { first: size, after: info.endCursor } : undefined;
    },
    getPreviousPageParam: (page) => {
      const info = connection(page)?.pageInfo;
      return info?.hasPreviousPage ? { last: size, before: info.startCursor } : undefined;
    },
    placeholderData: keepPreviousData,
    enabled: isEnabled,
  });
  const rows = query.data?.pages.flatMap((page) => connection(page)?.nodes ?? []) ?? [];
  return { ...query, rows, first: query.data?.pages[0] };
}
