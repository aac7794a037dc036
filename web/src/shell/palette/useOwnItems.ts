import { useRead } from "../../api/hooks";
import { OwnItems, type ItemSummaryFragment } from "../../api/operations";
import { toValuesFilter } from "../../domain/itemSearch";
import { itemTitle } from "../../domain/kinds";
import { useReadTime } from "../useReadTime";

const MAX_ITEMS = 5;

/** Return the first of the tenant's own nodes that have the words of a text, and the number of all. Those with the text
 * in a short title lead. The search of memories leaves these nodes out, and finds no numbers or parts of words. */
export function useOwnItems(text: string): { items: ItemSummaryFragment[]; totalCount: number } {
  const { data } = useRead(
    OwnItems,
    { where: toValuesFilter(text), ...useReadTime() },
    { isEnabled: text !== "" },
  );
  const rank = (item: ItemSummaryFragment) => {
    const title = itemTitle(item).toLowerCase();
    return title.includes(text.toLowerCase()) ? title.length : Number.MAX_SAFE_INTEGER;
  };
  const { nodes = [], totalCount = 0 } = data?.items ?? {};
  return { items: nodes.toSorted((a, b) => rank(a) - rank(b)).slice(0, MAX_ITEMS), totalCount };
}
