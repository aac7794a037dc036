import type { ResultColumnFragment } from "../../../api/operations";
import { valueText } from "../../../domain/csv";
import type { ResultRow } from "./rows";
import { isItemId, isNode, isPath, isRelation, nodeText } from "./values";

export const MIN_WIDTH = 48;
const MAX_WIDTH = 640;
const CHARACTER_WIDTH = 7.2;
/** Space beside the text of a cell, and for the arrow of the header. */
const PADDING = 30;
/** Rows whose texts decide about the width. */
const SAMPLE = 50;

/** Return a width for each column that suits its first values, in pixels. */
export function columnWidths(
  columns: readonly ResultColumnFragment[],
  rows: readonly ResultRow[],
): readonly number[] {
  return columns.map(({ name, type }, column) => {
    const lengths = rows.slice(0, SAMPLE).map(({ values }) => shownLength(values[column], type));
    const width = Math.max(name.length, ...lengths) * CHARACTER_WIDTH + PADDING;
    return Math.min(MAX_WIDTH, Math.max(MIN_WIDTH, Math.round(width)));
  });
}

/** Return about how many characters wide a value is shown. */
function shownLength(value: unknown, type: string): number {
  if (type.startsWith("datetime")) return 17;
  if (isItemId(value)) return 12;
  if (isNode(value)) return nodeText(value).length + 4;
  if (isRelation(value)) return value.kind.length + 70;
  if (isPath(value)) return 35 * value.nodes.length;
  const text = valueText(value);
  // Capitals are wider.
  return text.length + text.replace(/[^A-Z_]/g, "").length / 3;
}

export const isNumeric = ({ type }: ResultColumnFragment) => type === "integer" || type === "float";
