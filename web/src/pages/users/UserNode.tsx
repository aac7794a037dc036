import { useRead } from "../../api/hooks";
import { ItemPage } from "../../api/operations";
import { useReadTime } from "../../shell/useReadTime";
import { ItemLink } from "../../ui/Item";
import { ErrorPanel } from "../../ui/States";
import { OwnProperties } from "../item/OwnProperties";
import { Relations } from "../item/Relations";

/** A typed node that stands for the user, with its relations as the user sees them. */
export function UserNode({ user, id }: { user: string; id: string }) {
  const read = useRead(ItemPage, { id, ...useReadTime() }, { user });
  const node = read.data?.node;
  if (read.error) return <ErrorPanel error={read.error} onRetry={() => void read.refetch()} />;
  if (!node || node.__typename === "Relation") return null;
  return (
    <>
      <OwnProperties item={node} actions={<ItemLink item={node} />} />
      <Relations item={node} user={user} />
    </>
  );
}
