import type { ItemFilter, ItemOrder, ItemOrderField, Lifecycle, Status } from "../api/operations";
import { startOfDay } from "./dates";
import { CALL_KIND } from "./calls";
import { SENTENCE_CATEGORIES } from "./kinds";

/** Which items a list shows, as search parameters of its address. */
export interface ItemSearch {
  kind?: string;
  /** A part of the text, in upper or lower case. */
  text?: string;
  author?: string;
  category?: string;
  label?: string;
  status?: string;
  /** ID of a stream. */
  stream?: string;
  /** First and last day, such as `2026-10-01`. */
  from?: string;
  to?: string;
  /** `ended`, `upcoming`, `forgotten` or `all`; without it, what is true now. */
  show?: string;
  /** A field of the sort order, such as `VALID_FROM`, or a property after a dot; with a minus sign,
   * the largest value comes first. */
  sort?: string;
}

const NAMES = [
  "kind",
  "text",
  "author",
  "category",
  "label",
  "status",
  "stream",
  "from",
  "to",
  "show",
  "sort",
] as const satisfies (keyof ItemSearch)[];

/** Names of the parameters that restrict a list, without its kind and order. */
export const FILTERS = NAMES.filter((name) => name !== "kind" && name !== "sort");

/** Read the search parameters of an address. Empty ones are left out. */
export function parseItemSearch(search: Record<string, unknown>): ItemSearch {
  return Object.fromEntries(
    NAMES.map((name) => [name, search[name]])
      .filter(([, value]) => (typeof value === "string" && value !== "") || typeof value === "number")
      .map(([name, value]) => [name, String(value)]),
  );
}

const LIFECYCLES: Readonly<Record<string, Lifecycle[]>> = {
  ended: ["ENDED"],
  upcoming: ["UPCOMING"],
  forgotten: ["FORGOTTEN"],
  all: ["CURRENT", "ENDED", "UPCOMING", "FORGOTTEN"],
};

export function toLifecycle(search: ItemSearch): Lifecycle[] {
  return LIFECYCLES[search.show ?? ""] ?? ["CURRENT"];
}

/** Return whether a list leaves out amounts and statements, which would bury the other insights. */
export function hidesSentences({ kind, category, text }: ItemSearch): boolean {
  return kind === "Insight" && !category && !text;
}

/** Words of a text that own data is searched for. Each is a condition, and filters have a limit of those. */
const MAX_WORDS = 10;

/** Return the filter for the tenant's own nodes that have all words of a text, in any of their values. */
export function toValuesFilter(text: string): ItemFilter {
  return { valuesContain: text.trim().split(/\s+/, MAX_WORDS) };
}

/** A call has no text of its own. */
function toCallFilters(text: string): ItemFilter[] {
  return ["tool", "arguments", "result"].map((name) => ({
    properties: [{ name, string: { containsIgnoreCase: text } }],
  }));
}

/** Return the filter of a list. Its days are those of the reader's zone. */
export function toItemFilter(search: ItemSearch): ItemFilter {
  const { text, author, category, label, status, stream, from, to } = search;
  const start = startOfDay(from);
  const end = startOfDay(to, 1);
  return {
    ...(text && {
      or: [
        { text: { containsIgnoreCase: text } },
        toValuesFilter(text),
        ...(search.kind === CALL_KIND ? toCallFilters(text) : []),
      ],
    }),
    ...(author && { author: { eq: author } }),
    ...(category && { category: { eq: category } }),
    ...(hidesSentences(search) && {
      or: [{ category: { isNull: true } }, { not: { category: { in: SENTENCE_CATEGORIES } } }],
    }),
    ...(label && { labels: { has: label } }),
    ...(status && { status: { eq: status as Status } }),
    ...(stream && { stream: { id: stream } }),
    ...((start || end) && { validFrom: { ...(start && { gte: start }), ...(end && { lt: end }) } }),
  };
}

/** Return the sort order of a list, given that of its kind. */
export function toItemOrder(sort: string): ItemOrder[] {
  const isDescending = sort.startsWith("-");
  const name = isDescending ? sort.slice(1) : sort;
  const key = name.startsWith(".") ? { property: name.slice(1) } : { field: name as ItemOrderField };
  return [{ ...key, direction: isDescending ? "DESC" : "ASC" }];
}

/** Return the order after a click on a column: the column's own order first, then the opposite one. */
export function nextSort(current: string, columnSort: string): string {
  if (current !== columnSort) return columnSort;
  return columnSort.startsWith("-") ? columnSort.slice(1) : `-${columnSort}`;
}
