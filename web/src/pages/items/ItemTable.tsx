import { useVirtualizer } from "@tanstack/react-virtual";
import { useEffect, useLayoutEffect, useRef, useState } from "react";
import { nextSort } from "../../domain/itemSearch";
import type { Column, ItemRow } from "./columns";
import styles from "./items.module.css";
import { text } from "./text";

/** Height of a row before it is measured, in pixels. */
const ROW_HEIGHT = 34;

interface ItemTableProps {
  rows: readonly ItemRow[];
  totalCount: number;
  columns: readonly Column[];
  sort: string;
  onSort: (sort: string) => void;
  /** Called when the end of the rows comes into view. */
  onEnd: () => void;
}

/** A table that draws only the rows in view. */
export function ItemTable({ rows, totalCount, columns, sort, onSort, onEnd }: ItemTableProps) {
  const table = useRef<HTMLTableElement>(null);
  const [top, setTop] = useState(0);
  useLayoutEffect(() => setTop(table.current?.offsetTop ?? 0), [rows]);
  const virtualizer = useVirtualizer({
    count: rows.length,
    getScrollElement: () => document.getElementById("content"),
    estimateSize: () => ROW_HEIGHT,
    getItemKey: (index) => rows[index]?.id ?? index,
    overscan: 10,
    scrollMargin: top,
  });
  const visible = virtualizer.getVirtualItems();
  const before = (visible[0]?.start ?? top) - top;
  const after = virtualizer.getTotalSize() - ((visible.at(-1)?.end ?? top) - top);
  const isAtEnd = (visible.at(-1)?.index ?? 0) >= rows.length - 1;
  useEffect(() => {
    if (isAtEnd) onEnd();
  }, [isAtEnd, onEnd]);

  return (
    <table ref={table} className={styles.table} aria-rowcount={totalCount + 1}>
      <colgroup>
        {columns.map(({ width }, index) => (
          <col key={index} style={width === "fill" ? undefined : { width }} />
        ))}
      </colgroup>
      <thead>
        <tr aria-rowindex={1}>
          {columns.map((column, index) => (
            <ColumnHeader key={index} column={column} sort={sort} onSort={onSort} />
          ))}
        </tr>
      </thead>
      <tbody>
        {before > 0 && <tr style={{ height: before }} aria-hidden />}
        {visible.map(({ index, key }) => {
          const item = rows[index];
          if (!item) return null;
          return (
            <tr
              key={key}
              ref={virtualizer.measureElement}
              data-index={index}
              aria-rowindex={index + 2}
              data-retired={item.retiredAt ? "" : undefined}
            >
              {columns.map(({ title, isNumber, cell }, place) => (
                <td key={place} data-title={title} data-number={isNumber ? "" : undefined}>
                  {cell(item)}
                </td>
              ))}
            </tr>
          );
        })}
        {after > 0 && <tr style={{ height: after }} aria-hidden />}
      </tbody>
    </table>
  );
}

function ColumnHeader({
  column: { title, sort: columnSort, isNumber },
  sort,
  onSort,
}: {
  column: Column;
  sort: string;
  onSort: (sort: string) => void;
}) {
  const isSorted = columnSort !== undefined && columnSort.replace("-", "") === sort.replace("-", "");
  const direction = sort.startsWith("-") ? "descending" : "ascending";
  return (
    <th scope="col" aria-sort={isSorted ? direction : undefined} data-number={isNumber ? "" : undefined}>
      {columnSort ? (
        <button type="button" onClick={() => onSort(nextSort(sort, columnSort))}>
          {title}
          {isSorted && <span aria-hidden>{direction === "ascending" ? " ↑" : " ↓"}</span>}
        </button>
      ) : (
        title
      )}
    </th>
  );
}

export function LoadingMore() {
  return <p className={styles.loading}>{text.loading}…</p>;
}
