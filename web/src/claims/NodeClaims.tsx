import { useRead } from "../api/hooks";
import { ClaimCount, type ItemFilter } from "../api/operations";
import { selectClaimsAbout, selectClaimsOf, type ClaimedNode } from "../domain/claims";
import { propertyLabel } from "../domain/properties";
import { useReadTime } from "../shell/useReadTime";
import { Button } from "../ui/Button";
import { Dialog } from "../ui/Overlay";
import { Section } from "../ui/Page";
import { ClaimList } from "./ClaimList";
import styles from "./claims.module.css";
import { text } from "./text";

/** The claims about a node, also those of values and relations that it no longer has. */
export function NodeClaims({ node }: { node: ClaimedNode }) {
  // Nearly every sentence names the node too. These claims are behind the button of its name.
  const where = { ...selectClaimsOf(node.id), properties: [{ name: "category", string: { ne: "name" } }] };
  const count = useRead(ClaimCount, { where, ...useReadTime() }).data?.items.totalCount;
  if (count === 0) return null;
  return (
    <Section title={text.title}>
      <ClaimList where={where} node={node} />
    </Section>
  );
}

/** A button that opens the claims about one property, if there are any. */
export function PropertyClaims({ node, property }: { node: ClaimedNode; property: string }) {
  const where = selectClaimsAbout(node.id, property);
  const count = useRead(ClaimCount, { where, ...useReadTime() }).data?.items.totalCount;
  return <ClaimsButton node={node} where={where} count={count} name={propertyLabel(property)} />;
}

interface ClaimsButtonProps {
  node: ClaimedNode;
  where: ItemFilter;
  count: number | undefined;
  /** What the claims are about. */
  name: string;
}

/** A button that counts some claims of a node, and opens them. Nothing is shown without any. */
export function ClaimsButton({ node, where, count, name }: ClaimsButtonProps) {
  if (!count) return null;
  return (
    <span className={styles.opener}>
      <Dialog
        title={text.sentencesAbout(name)}
        trigger={
          <Button emphasis="quiet" aria-label={`${name}: ${text.sentences(count)}`}>
            {text.sentences(count)}
          </Button>
        }
      >
        <ClaimList where={where} node={node} />
      </Dialog>
    </span>
  );
}
