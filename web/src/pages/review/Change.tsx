import { Fragment, type ReactNode } from "react";
import type { OpenProposalFragment, ProposedItemsQuery } from "../../api/operations";
import { itemText } from "../../domain/kinds";
import {
  addedTexts,
  describedFields,
  erasedIds,
  inputFields,
  referenceText,
  resultOwnership,
} from "../../domain/proposals";
import { propertyDifferences } from "../../domain/versions";
import { Differences } from "../../ui/Differences";
import { Time } from "../../ui/Time";
import styles from "./review.module.css";
import { text } from "./text";

export type ProposedItem = Extract<
  NonNullable<ProposedItemsQuery["nodes"][number]>,
  { kind: string; owner: string }
>;
export type ProposedItems = ReadonlyMap<string, ProposedItem>;

interface ChangeProps {
  proposal: OpenProposalFragment;
  /** The items that it refers to, by id. */
  items: ProposedItems;
}

/** What a proposal would change, as a sentence. */
export function ChangeSentence({ proposal, items }: ChangeProps) {
  const fields = inputFields(proposal.input);
  const name = (field: string): ReactNode => {
    const reference = referenceText(fields[field]) ?? "";
    const item = items.get(reference);
    return <q>{item ? itemText(item) : reference}</q>;
  };
  switch (proposal.command) {
    case "supersedeItem": {
      const isEntity = items.get(referenceText(fields.id) ?? "")?.kind === "Entity";
      const parts = isEntity || fields.isDuplicate ? text.merge : text.replace;
      return <Sentence parts={parts} items={[name("id"), name("by")]} />;
    }
    case "forgetItem":
      return <Sentence parts={text.forget} items={[name("id")]} />;
    case "erase":
      return text.erase(erasedIds(proposal).length);
    case "correctItem":
      return <Sentence parts={text.correct} items={[name("id")]} />;
    case "link":
      return <Sentence parts={text.link} items={[name("source"), name("target")]} />;
    default: {
      const [first = proposal.text, ...others] = addedTexts(proposal);
      return (
        <>
          {text.create[proposal.command ?? ""] ?? proposal.command} <q>{first}</q>
          {others.length > 0 && ` ${text.moreTexts(others.length)}`}
        </>
      );
    }
  }
}

/** Whose memory a proposal would change, and who would see the result. */
export function Ownership({ proposal, items }: ChangeProps) {
  const fields = inputFields(proposal.input);
  const target = fields.stream ?? fields.source ?? fields.id ?? erasedIds(proposal)[0];
  const ownership = resultOwnership(proposal) ?? items.get(referenceText(target) ?? "");
  const named = inputFields(target ?? fields);
  const owner = ownership?.owner ?? (typeof named.owner === "string" ? named.owner : proposal.owner);
  const domain = ownership?.domain ?? (typeof named.domain === "string" ? named.domain.toUpperCase() : null);
  return <span className={styles.hint}>{text.ownership(owner, domain)}</span>;
}

function Sentence({ parts, items }: { parts: readonly string[]; items: ReactNode[] }) {
  return parts.map((part, index) => (
    <Fragment key={index}>
      {part}
      {items[index]}
    </Fragment>
  ));
}

/** The values that a proposal would set: before and after for a correction, else those of the new item. */
export function ChangedValues({ proposal, items }: ChangeProps) {
  const fields = inputFields(proposal.input);
  if (proposal.command !== "correctItem")
    return (
      <dl className={styles.values}>
        {describedFields(proposal.input).map(({ label, value }) => (
          <div key={label}>
            <dt>{label}</dt>
            <dd>{/^\d{4}-\d\d-\d\dT/.test(value) ? <Time value={value} /> : value}</dd>
          </div>
        ))}
      </dl>
    );
  const before = inputFields(items.get(referenceText(fields.id) ?? "")?.properties);
  return <Differences differences={propertyDifferences(before, { ...before, ...inputFields(fields.set) })} />;
}
