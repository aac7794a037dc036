import { Navigate, useParams, useSearch } from "@tanstack/react-router";
import { useRead } from "../../api/hooks";
import { ItemPage as ItemPageQuery } from "../../api/operations";
import { journalOf } from "../../api/request";
import { isDocument } from "../../domain/sections";
import { useReadTime } from "../../shell/useReadTime";
import { Page } from "../../ui/Page";
import { ErrorPanel, Skeleton } from "../../ui/States";
import { ItemView } from "./ItemView";
import { MissingItem } from "./MissingItem";
import { RelationView } from "./RelationView";
import { text } from "./text";

/** The item or relation of the address, whatever its kind. */
export function ItemPage() {
  const { id } = useParams({ from: "/item/$id" });
  const { event, asItem } = useSearch({ from: "/item/$id" });
  const read = useRead(ItemPageQuery, { id, ...useReadTime() });
  const node = read.data?.node;
  if (node?.__typename === "Relation") return <RelationView key={node.id} relation={node} />;
  if (node?.id === id && node.__typename === "Stream" && isDocument(node) && !node.retiredAt && !asItem)
    return <Navigate to="/documents/$id" params={{ id }} search={{ section: event }} replace />;
  if (node) return <ItemView key={node.id} item={node} partition={journalOf(read.data)} />;
  if (read.data && !read.isPlaceholderData) return <MissingItem id={id} />;
  return (
    <Page title={text.item}>
      {read.error ? (
        <ErrorPanel error={read.error} onRetry={() => void read.refetch()} />
      ) : (
        <Skeleton lines={8} />
      )}
    </Page>
  );
}
