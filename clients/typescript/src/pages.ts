/** Reads a list that the server gives in pages. */

import type { PageJson } from "./results.js";

export type Page<Node> = Pick<PageJson, "pageInfo"> & { readonly nodes: readonly Node[] };

/**
 * Returns the nodes of each page, up to `limit` nodes in all. `readPage` gets the number of nodes to ask for, and the
 * cursor of the previous page.
 */
export async function collectPages<Node>(
  readPage: (count: number, cursor: string | null) => Promise<Page<Node>>,
  pageSize: number,
  limit = Infinity,
): Promise<(readonly Node[])[]> {
  const pages: (readonly Node[])[] = [];
  let remaining = limit;
  let cursor: string | null = null;
  while (remaining > 0) {
    const page: Page<Node> = await readPage(Math.min(pageSize, remaining), cursor);
    pages.push(page.nodes);
    if (!page.pageInfo.hasMore) break;

    remaining -= page.nodes.length;
    cursor = page.pageInfo.cursor;
  }
  return pages;
}
