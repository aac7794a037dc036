import { Link } from "@tanstack/react-router";
import type { OpenProposalFragment } from "../../api/operations";
import { ClaimQuote } from "../../claims/ClaimQuote";
import { CLAIM_KIND } from "../../domain/claims";
import { storedText } from "../../domain/kinds";
import { plainText } from "../../domain/markdown";
import { findQuote } from "../../domain/quote";
import { isSection } from "../../domain/sections";
import { KindMark } from "../../ui/Item";
import { Time } from "../../ui/Time";
import styles from "./review.module.css";
import { text } from "./text";

type Source = OpenProposalFragment["relations"]["nodes"][number];

/** The quotes from which a proposal was made, with who said them, where and when. */
export function Evidence({ proposal }: { proposal: OpenProposalFragment }) {
  const { nodes, totalCount } = proposal.relations;
  if (!nodes.length) return <p className={styles.hint}>{text.noEvidence}</p>;
  return (
    <ul className={styles.evidence}>
      {nodes.map((source) => (
        <SourceQuote key={source.id} source={source} />
      ))}
      {totalCount > nodes.length && (
        <li className={styles.hint}>{text.moreEvidence(totalCount - nodes.length)}</li>
      )}
    </ul>
  );
}

function SourceQuote({ source: { target, properties } }: { source: Source }) {
  if (target.__typename === "CustomItem" && target.kind === CLAIM_KIND)
    return (
      <li>
        <blockquote>
          <ClaimQuote claim={target} />
        </blockquote>
        <p className={styles.origin}>
          {text.readAs} {storedText(target)}
        </p>
      </li>
    );

  const quote = findQuote(storedText(target), properties);
  const { before, quoted, after } = isSection(target)
    ? { before: "", quoted: plainText(quote.quoted), after: "" }
    : quote;
  const author = "author" in target ? target.author : null;
  const stream = target.__typename === "Event" ? target.stream : null;
  return (
    <li>
      <blockquote>
        {before}
        {before || after ? <mark>{quoted}</mark> : quoted}
        {after}
      </blockquote>
      <p className={styles.origin}>
        <Link to="/item/$id" params={{ id: target.id }} className={styles.originLink}>
          <KindMark kind={target.kind} /> {author ?? target.kind}
        </Link>
        {stream && (
          <span>
            {text.in}{" "}
            <Link to="/item/$id" params={{ id: stream.id }}>
              {stream.name ?? stream.externalKey ?? stream.id}
            </Link>
          </span>
        )}
        <Time value={target.validFrom} />
      </p>
    </li>
  );
}
