import type { LiveRowValuesFragment } from "../../../api/operations";
import { valueText } from "../../../domain/csv";

export interface ResultRow {
  /** Identifies the row while its values change. */
  key: string;
  values: readonly unknown[];
  /** Number of the update that added or changed the row last; undefined if it was there from the start. */
  update?: number;
}

export interface SortOrder {
  column: number;
  isDescending: boolean;
}

const collator = new Intl.Collator(undefined, { numeric: true });

/** Return the rows ordered by a column. Numbers come before texts, and null last. */
export function sortRows(rows: readonly ResultRow[], order: SortOrder | undefined): readonly ResultRow[] {
  if (!order) return rows;
  const { column, isDescending } = order;
  const direction = isDescending ? -1 : 1;
  return rows.toSorted(({ values: one }, { values: other }) => {
    const [left, right] = [one[column], other[column]];
    if (left === null || right === null) return Number(left === null) - Number(right === null);
    return direction * compare(left, right);
  });
}

function compare(left: unknown, right: unknown): number {
  if (typeof left === "number" && typeof right === "number") return left - right;
  return collator.compare(valueText(left), valueText(right));
}

type LiveRow = Omit<LiveRowValuesFragment, "captions">;

/** Return the rows of a live query after an update. `update` is its number. */
export function applyDelta(
  rows: readonly ResultRow[],
  delta: {
    added: readonly LiveRow[];
    changed: readonly LiveRow[];
    removed: readonly string[];
  },
  update: number,
): readonly ResultRow[] {
  const toRow = ({ key, row }: LiveRow): ResultRow => ({ key, values: row, update });
  const written = [...delta.added, ...delta.changed];
  if (written.some(({ place }) => place === null)) {
    const changed = new Map(delta.changed.map((row) => [row.key, toRow(row)]));
    const remaining = rows.filter(({ key }) => !delta.removed.includes(key));
    return [...remaining.map((row) => changed.get(row.key) ?? row), ...delta.added.map(toRow)];
  }
  const moved = new Set([...delta.removed, ...written.map(({ key }) => key)]);
  const result = rows.filter(({ key }) => !moved.has(key));
  for (const row of written.sort((one, other) => (one.place ?? 0) - (other.place ?? 0)))
    result.splice(row.place ?? 0, 0, toRow(row));
  return result;
}
