import { Fragment, type ReactNode } from "react";
import type { OpenProposalFragment, ProposedItemsQuery } from "../../api/operations";
import { itemText } from "../../domain/kinds";
import {
  addedTexts,
  describedFields,
  erasedIds,
  inputFields,
  isConfirmation,
  referenceText,
  resultOwnership,
} from "../../domain/proposals";
import { relationLabel } from "../../domain/relationLabel";
import { propertyDifferences } from "../../domain/versions";
import { Differences } from "../../ui/Differences";
import { ItemLink } from "../../ui/Item";
import { Time } from "../../ui/Time";
import styles from "./review.module.css";
import { text } from "./text";

export type ProposedItems = ReadonlyMap<string, NonNullable<ProposedItemsQuery["nodes"][number]>>;

/** Return the item that a reference names, unless it is a relation or can't be read. */
export function findItem(items: ProposedItems, reference: unknown) {
  const node = items.get(referenceText(reference) ?? "");
  return node && "owner" in node ? node : undefined;
}

function findRelation(items: ProposedItems, reference: unknown) {
  const node = items.get(referenceText(reference) ?? "");
  return node?.__typename === "Relation" ? node : undefined;
}

interface ChangeProps {
  proposal: OpenProposalFragment;
  /** The items and relations that it refers to, by id. */
  items: ProposedItems;
}

/** What a proposal would change, as a sentence. */
export function ChangeSentence({ proposal, items }: ChangeProps) {
  const fields = inputFields(proposal.input);
  const name = (field: string): ReactNode => {
    const item = findItem(items, fields[field]);
    return <q>{item ? itemText(item) : referenceText(fields[field])}</q>;
  };

  const relation = proposal.command === "forgetRelation" && findRelation(items, fields.id);
  if (relation) {
    const [source, target] = [relation.source, relation.target].map((end) => (
      <q key={end.id}>{itemText(end)}</q>
    ));
    return (
      <Sentence parts={text.unlink} items={[source, relationLabel(relation.kind).toLowerCase(), target]} />
    );
  }
  switch (proposal.command) {
    case "supersedeItem": {
      const isEntity = findItem(items, fields.id)?.kind === "Entity";
      const parts = isEntity || fields.isDuplicate ? text.merge : text.replace;
      return <Sentence parts={parts} items={[name("id"), name("by")]} />;
    }
    case "forgetItem":
      return <Sentence parts={text.forget} items={[name("id")]} />;
    case "erase":
      return text.erase(erasedIds(proposal).length);
    case "correctItem":
      return <Sentence parts={isConfirmation(proposal) ? text.confirm : text.correct} items={[name("id")]} />;
    case "link":
      return (
        <Sentence
          parts={text.link}
          items={[
            name("source"),
            name("target"),
            <q key="kind">{relationLabel(String(fields.kind)).toLowerCase()}</q>,
          ]}
        />
      );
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
  const ownership = resultOwnership(proposal) ?? findItem(items, target);
  const named = inputFields(target ?? fields);
  const owner = ownership?.owner ?? (typeof named.owner === "string" ? named.owner : proposal.owner);
  const domain = ownership?.domain ?? (typeof named.domain === "string" ? named.domain.toUpperCase() : null);
  return <span className={styles.hint}>{text.ownership(owner, domain)}</span>;
}

/** Links to the nodes that a proposal would change: the item, or the ends of the relation. */
export function ChangedNodes({ proposal, items }: ChangeProps) {
  const { id, source, target } = inputFields(proposal.input);
  const relation = findRelation(items, id);
  const nodes = relation
    ? [relation.source, relation.target]
    : [id, source, target].flatMap((reference) => findItem(items, reference) ?? []);
  return (
    <p className={styles.origin}>
      {nodes.map((node, index) => (
        <ItemLink key={index} item={node} />
      ))}
    </p>
  );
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
  const before = inputFields(findItem(items, fields.id)?.properties);
  return <Differences differences={propertyDifferences(before, { ...before, ...inputFields(fields.set) })} />;
}
