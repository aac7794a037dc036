import { useNavigate, useSearch } from "@tanstack/react-router";
import { useCallback } from "react";
import { useRead } from "../../api/hooks";
import { ItemFacets, ItemList } from "../../api/operations";
import { usePages } from "../../api/usePages";
import {
  FILTERS,
  hidesSentences,
  toItemFilter,
  toItemOrder,
  toLifecycle,
  type ItemSearch,
} from "../../domain/itemSearch";
import { isOwnKind, kindStyle, PLAIN_KIND, SENTENCE_CATEGORIES } from "../../domain/kinds";
import { useReadTime } from "../../shell/useReadTime";
import { ButtonLink } from "../../ui/Button";
import { Page } from "../../ui/Page";
import { Empty, ErrorPanel, Skeleton } from "../../ui/States";
import { listStyle, ownColumns } from "./columns";
import { Filters } from "./Filters";
import { ItemTable, LoadingMore } from "./ItemTable";
import { KindList } from "./KindList";
import { text } from "./text";

const PAGE_SIZE = 100;

/** Lists of all kinds, with filters and order in the address. */
export function ItemsPage() {
  const search = useSearch({ from: "/items" });
  const navigate = useNavigate({ from: "/items" });
  const readTime = useReadTime();
  const kinds = search.kind ? [search.kind] : undefined;
  const lifecycle = toLifecycle(search);
  const facets = useRead(ItemFacets, { kinds, lifecycle, ...readTime });

  const change = useCallback(
    (values: ItemSearch) => void navigate({ search: (old) => ({ ...old, ...values }), replace: true }),
    [navigate],
  );

  const label = search.kind === PLAIN_KIND ? search.label : undefined;
  return (
    <Page title={label ?? (search.kind ? kindStyle(search.kind).plural : text.title)}>
      <KindList facets={facets.data} search={search} />
      <Filters search={search} facets={facets.data?.selected.aggregate} onChange={change} />
      {hidesSentences(search) &&
        facets.data?.selected.aggregate.category.nodes.some(({ keys }) =>
          SENTENCE_CATEGORIES.includes(String(keys[0]?.value)),
        ) && <p>{text.withoutSentences}</p>}
      <List search={search} onChange={change} />
    </Page>
  );
}

function List({ search, onChange }: { search: ItemSearch; onChange: (change: ItemSearch) => void }) {
  const { columns, sort: usualSort } = listStyle(search.kind);
  const isOwn = isOwnKind(search.kind);
  const sortName = search.sort?.replace(/^-/, "");
  const isValid =
    (isOwn && sortName?.startsWith(".")) ||
    columns.some((column) => column.sort?.replace("-", "") === sortName);
  const sort = isValid ? (search.sort ?? usualSort) : usualSort;
  const list = usePages(
    ItemList,
    {
      kinds: search.kind ? [search.kind] : undefined,
      lifecycle: toLifecycle(search),
      where: toItemFilter(search),
      orderBy: toItemOrder(sort),
      ...useReadTime(),
    },
    { size: PAGE_SIZE, connection: (result) => result.items },
  );
  const { fetchNextPage, hasNextPage, isFetchingNextPage } = list;
  const readMore = useCallback(() => {
    if (hasNextPage && !isFetchingNextPage) void fetchNextPage();
  }, [fetchNextPage, hasNextPage, isFetchingNextPage]);

  if (list.error) return <ErrorPanel error={list.error} onRetry={() => void list.refetch()} />;
  if (!list.first) return <Skeleton lines={12} />;
  const { totalCount } = list.first.items;
  if (!totalCount) return <NoItems search={search} />;
  return (
    <>
      <p role="status">{text.count(totalCount)}</p>
      <ItemTable
        rows={list.rows}
        totalCount={totalCount}
        columns={isOwn ? ownColumns(list.rows, sortName) : columns}
        sort={sort}
        onSort={(next) => onChange({ sort: next === usualSort ? undefined : next })}
        onEnd={readMore}
      />
      {isFetchingNextPage && <LoadingMore />}
    </>
  );
}

function NoItems({ search }: { search: ItemSearch }) {
  const isFiltered = search.kind !== undefined || FILTERS.some((name) => search[name]);
  if (!isFiltered) {
    return (
      <Empty title={text.emptyTenant}>
        <ButtonLink to="/">{text.emptyTenantHint}</ButtonLink>
      </Empty>
    );
  }
  return (
    <Empty title={text.empty}>
      {search.text && (
        <ButtonLink to="/ask" search={{ q: search.text }}>
          {text.search}
        </ButtonLink>
      )}
    </Empty>
  );
}
