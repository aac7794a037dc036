import { useRead } from "../../api/hooks";
import { OpenProposals, ProposedItems } from "../../api/operations";
import { referencedIds } from "../../domain/proposals";
import { useReadTime } from "../../shell/useReadTime";
import { Page } from "../../ui/Page";
import { Empty, Loaded } from "../../ui/States";
import { ProposalList } from "./ProposalList";
import styles from "./review.module.css";
import { text } from "./text";

/** The proposals that wait for a decision. */
export function ReviewPage() {
  const { asOf } = useReadTime();
  const proposals = useRead(OpenProposals, { asOf });
  const ids = [...new Set(proposals.data?.proposals.nodes.flatMap(referencedIds))].sort();
  const items = useRead(ProposedItems, { ids }, { isEnabled: ids.length > 0 });
  const itemsById = new Map(items.data?.nodes.filter((node) => node !== null).map((item) => [item.id, item]));
  return (
    <Page title={text.title}>
      <Loaded read={proposals} lines={8}>
        {({ proposals: { totalCount, nodes } }) =>
          nodes.length ? (
            <>
              <p className={styles.hint}>
                {text.waiting(totalCount)} {totalCount > nodes.length && text.first(nodes.length)}
                {asOf && ` ${text.past}`}
              </p>
              <ProposalList proposals={nodes} items={itemsById} canDecide={!asOf} />
            </>
          ) : (
            <Empty title={text.empty}>
              <p className={styles.emptyHint}>{text.emptyHint}</p>
            </Empty>
          )
        }
      </Loaded>
    </Page>
  );
}
