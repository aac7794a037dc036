import type { ReactNode } from "react";
import type { ApiError } from "../../api/errors";
import { Button } from "../../ui/Button";
import { Section } from "../../ui/Page";
import { ErrorPanel } from "../../ui/States";
import { text } from "./text";
import styles from "./users.module.css";

interface PagingProps {
  pages: { error: ApiError | null; hasNextPage: boolean; fetchNextPage: () => unknown };
  total?: number;
}

/** A list with its heading and a button for more. An empty one is left out. */
export function PagedSection({
  title,
  pages,
  total = 0,
  children,
}: PagingProps & { title: string; children: ReactNode }) {
  if (!total && !pages.error) return null;
  return (
    <Section title={title}>
      {children}
      <Paging pages={pages} total={total} />
    </Section>
  );
}

/** A list of what is over, folded away. An empty one is left out. */
export function FoldedList({
  summary,
  pages,
  total = 0,
  children,
}: PagingProps & { summary: (count: number) => string; children: ReactNode }) {
  if (!total) return pages.error && <ErrorPanel error={pages.error} />;
  return (
    <details className={styles.finished}>
      <summary>{summary(total)}</summary>
      <ul>{children}</ul>
      <Paging pages={pages} total={total} />
    </details>
  );
}

/** The end of a list: why it can't be read, or the button for more. */
export function Paging({ pages, total = 0 }: PagingProps) {
  return (
    <>
      {pages.error && <ErrorPanel error={pages.error} />}
      {pages.hasNextPage && (
        <p>
          <Button onPress={() => void pages.fetchNextPage()}>{text.more(total)}</Button>
        </p>
      )}
    </>
  );
}
