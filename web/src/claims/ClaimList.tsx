import { Claims, type ItemFilter, type ItemOrder, type ShownClaimFragment } from "../api/operations";
import { usePages } from "../api/usePages";
import {
  describeField,
  findEnd,
  isWaiting,
  judgeClaim,
  readStatement,
  type ClaimedNode,
} from "../domain/claims";
import { propertyLabel } from "../domain/properties";
import { PagedList } from "../pages/documents/PagedList";
import { useReadTime } from "../shell/useReadTime";
import { Badge } from "../ui/Answer";
import { ItemLink } from "../ui/Item";
import { propertyValue } from "../ui/propertyValue";
import { ClaimQuote } from "./ClaimQuote";
import styles from "./claims.module.css";
import { text } from "./text";

const PAGE_SIZE = 20;
const LATEST_FIRST: ItemOrder[] = [
  { field: "VALID_FROM", direction: "DESC" },
  { field: "RECORDED_AT", direction: "DESC" },
];
const AS_READ: ItemOrder[] = [{ field: "RECORDED_AT" }];
const TONES = { waits: "attention", agrees: "good", overruled: "plain", overruledByPerson: "plain" } as const;

/** Claims with their sentences, page by page. With a `node`, the latest come first, and each says whether it agrees. */
export function ClaimList({ where, node }: { where: ItemFilter; node?: ClaimedNode }) {
  const order = node ? LATEST_FIRST : AS_READ;
  const pages = usePages(
    Claims,
    { where, order, node: node?.id, isForNode: Boolean(node), ...useReadTime() },
    { size: PAGE_SIZE, connection: ({ items }) => items },
  );
  return (
    <PagedList pages={pages} empty={text.none}>
      <ul className={styles.claims}>
        {pages.rows.map((claim) => (
          <ClaimRow key={claim.id} claim={claim} node={node} />
        ))}
      </ul>
      {pages.rows.some(isWaiting) && <p className={styles.hint}>{text.waitsHint}</p>}
    </PagedList>
  );
}

function ClaimRow({ claim, node }: { claim: ShownClaimFragment; node: ClaimedNode | undefined }) {
  const statement = readStatement(claim);
  const subject = findEnd(claim, "SUBJECT")?.target;
  const object = findEnd(claim, "OBJECT")?.target;
  const details = JSON.parse(statement.details ?? "{}") as Record<string, string>;
  const state = judgeClaim(claim, node);
  return (
    <li>
      <div className={styles.statement}>
        {subject ? subject.id !== node?.id && <ItemLink item={subject} /> : <span>{statement.subject}</span>}
        <span className={styles.field}>{describeField(statement)}</span>
        {(statement.negated || statement.category === "end") && <em>{text.noLonger}</em>}
        {object ? <ItemLink item={object} /> : <span>{propertyValue(statement.value)}</span>}
        {Object.entries(details).map(([name, value]) => (
          <span key={name} className={styles.hint}>
            {propertyLabel(name)} {value}
          </span>
        ))}
        {state && <Badge tone={TONES[state]}>{text.states[state]}</Badge>}
      </div>
      <ClaimQuote claim={claim} />
    </li>
  );
}
