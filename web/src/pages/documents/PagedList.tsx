import type { ReactNode } from "react";
import type { ApiError } from "../../api/errors";
import { Button } from "../../ui/Button";
import { Empty, ErrorPanel, Skeleton } from "../../ui/States";
import { text } from "./text";

interface PagedListProps {
  /** The result of `usePages`. */
  pages: {
    rows: readonly unknown[];
    first: unknown;
    error: ApiError | null;
    hasNextPage: boolean;
    isFetchingNextPage: boolean;
    fetchNextPage: () => unknown;
    refetch: () => unknown;
  };
  /** What to say if there are no rows. */
  empty: string;
  children: ReactNode;
}

/** The rows of a list with a button for more, or else why there are none. */
export function PagedList({ pages, empty, children }: PagedListProps) {
  if (pages.error) return <ErrorPanel error={pages.error} onRetry={() => void pages.refetch()} />;
  if (!pages.first) return <Skeleton lines={4} />;
  if (!pages.rows.length) return <Empty title={empty} />;
  return (
    <>
      {children}
      {pages.hasNextPage && (
        <p>
          <Button isPending={pages.isFetchingNextPage} onPress={() => void pages.fetchNextPage()}>
            {text.more}
          </Button>
        </p>
      )}
    </>
  );
}
