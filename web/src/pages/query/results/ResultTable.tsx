import { useVirtualizer } from "@tanstack/react-virtual";
import { useCallback, useMemo, useRef, useState, type KeyboardEvent } from "react";
import type { ResultColumnFragment } from "../../../api/operations";
import { valueText } from "../../../domain/csv";
import { useItemLinks } from "../itemLinks";
import { columnWidths } from "./columns";
import { ColumnHeader } from "./ColumnHeader";
import { RelationEndsContext, useRelationEnds } from "./relationEnds";
import { RowDetails } from "./RowDetails";
import { sortRows, type ResultRow, type SortOrder } from "./rows";
import styles from "./results.module.css";
import { text } from "./text";
import { cellId, TableRow } from "./TableRow";

const ROW_HEIGHT = 31;
const NUMBER_WIDTH = 52;
const PAGE = 15;
/** Width to which a column shrinks beside a picture, before the table scrolls sideways. */
const NARROW_WIDTH = 90;

interface ResultTableProps {
  columns: readonly ResultColumnFragment[];
  rows: readonly ResultRow[];
  /** Whether its columns shrink to fit. */
  isNarrow?: boolean;
}

/** A table of any length, of which only the visible rows are rendered. Arrow keys move through its cells. */
export function ResultTable({ columns, rows, isNarrow }: ResultTableProps) {
  const scroller = useRef<HTMLDivElement>(null);
  const [order, setOrder] = useState<SortOrder>();
  const [cell, setCell] = useState({ row: 0, column: 0 });
  const [hasDetails, setDetails] = useState(false);
  const [ownWidths, setOwnWidths] = useState<Readonly<Record<number, number>>>({});
  const sortedRows = useMemo(() => sortRows(rows, order), [rows, order]);
  const widths = columnWidths(columns, rows).map((width, column) => ownWidths[column] ?? width);
  const tracks = widths.map((width, column) =>
    isNarrow && !ownWidths[column]
      ? `minmax(${String(Math.min(width, NARROW_WIDTH))}px, ${String(width)}fr)`
      : `${String(width)}px`,
  );
  const numberWidth = isNarrow
    ? `${String(String(rows.length).length + 2.5)}ch`
    : `${String(NUMBER_WIDTH)}px`;
  const gridTemplateColumns = [numberWidth, ...tracks].join(" ");
  const virtualizer = useVirtualizer({
    count: sortedRows.length,
    getScrollElement: () => scroller.current,
    getItemKey: (index) => sortedRows[index]?.key ?? index,
    estimateSize: () => ROW_HEIGHT,
    overscan: 6,
  });
  const ends = useRelationEnds(sortedRows, virtualizer.getVirtualItems()[0]?.index ?? 0);
  const current = sortedRows[cell.row];

  const select = useCallback((row: number, column: number) => setCell({ row, column }), []);
  const open = useCallback((row: number) => {
    setCell(({ column }) => ({ row, column }));
    setDetails(true);
  }, []);

  function moveTo(row: number, column: number) {
    const next = {
      row: Math.max(0, Math.min(row, sortedRows.length - 1)),
      column: Math.max(0, Math.min(column, columns.length - 1)),
    };
    setCell(next);
    virtualizer.scrollToIndex(next.row);
  }

  function handleKey(event: KeyboardEvent<HTMLDivElement>) {
    if (event.target !== event.currentTarget) return;
    const { row, column } = cell;
    const isCommand = event.ctrlKey || event.metaKey;
    const target = {
      ArrowDown: [row + 1, column],
      ArrowUp: [row - 1, column],
      ArrowRight: [row, column + 1],
      ArrowLeft: [row, column - 1],
      PageDown: [row + PAGE, column],
      PageUp: [row - PAGE, column],
      Home: [isCommand ? 0 : row, 0],
      End: [isCommand ? sortedRows.length : row, columns.length],
    }[event.key] as [number, number] | undefined;
    if (target) moveTo(...target);
    else if (event.key === "Enter") setDetails(true);
    else if (event.key === "Escape") setDetails(false);
    else if (isCommand && event.key === "c" && !getSelection()?.toString())
      void navigator.clipboard?.writeText(valueText(current?.values[column]));
    else return;
    event.preventDefault();
  }

  const table = (
    <div className={styles.tableAndDetails} onClick={useItemLinks()}>
      <div
        ref={scroller}
        className={styles.table}
        role="grid"
        aria-label={text.table}
        aria-rowcount={sortedRows.length + 1}
        aria-activedescendant={current && cellId(cell.row, cell.column)}
        tabIndex={0}
        onKeyDown={handleKey}
      >
        <div role="row" className={styles.header} style={{ gridTemplateColumns }}>
          <span role="columnheader" aria-label={text.row} />
          {columns.map((column, index) => (
            <ColumnHeader
              key={index}
              column={column}
              width={widths[index] ?? 0}
              order={order?.column === index ? order : undefined}
              onSort={(isDescending) => {
                setOrder(isDescending === undefined ? undefined : { column: index, isDescending });
                scroller.current?.scrollTo({ top: 0 });
              }}
              onResize={(width) => setOwnWidths({ ...ownWidths, [index]: width })}
            />
          ))}
        </div>
        <div role="rowgroup" className={styles.rows} style={{ height: virtualizer.getTotalSize() }}>
          {virtualizer.getVirtualItems().map(({ index, start }) => {
            const row = sortedRows[index];
            return (
              row && (
                <TableRow
                  key={`${row.key} ${String(row.update)}`}
                  columns={columns}
                  row={row}
                  index={index}
                  start={start}
                  gridTemplateColumns={gridTemplateColumns}
                  selectedColumn={index === cell.row ? cell.column : undefined}
                  measure={virtualizer.measureElement}
                  onSelect={select}
                  onOpen={open}
                />
              )
            );
          })}
        </div>
      </div>
      {hasDetails && current && (
        <RowDetails
          number={cell.row + 1}
          columns={columns}
          values={current.values}
          onClose={() => {
            setDetails(false);
            scroller.current?.focus();
          }}
        />
      )}
    </div>
  );
  return <RelationEndsContext value={ends}>{table}</RelationEndsContext>;
}
