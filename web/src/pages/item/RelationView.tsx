import type { ShownRelationFragment } from "../../api/operations";
import { principalName } from "../../domain/principals";
import { relationLabel } from "../../domain/relationLabel";
import { Detail } from "./Detail";
import { ItemLink } from "../../ui/Item";
import { Page } from "../../ui/Page";
import { Time } from "../../ui/Time";
import { Data } from "./Data";
import styles from "./item.module.css";
import { text } from "./text";

/** A relation with the items at its ends. */
export function RelationView({ relation }: { relation: ShownRelationFragment }) {
  const { kind, source, target, weight, provenance, retirement, properties } = relation;
  return (
    <Page title={relationLabel(kind)}>
      <div className={styles.ends}>
        <ItemLink item={source} />
        <span className={styles.muted}>{relationLabel(kind).toLowerCase()}</span>
        <ItemLink item={target} />
      </div>
      <dl className={styles.details}>
        <Detail name={text.weight}>{weight.toLocaleString()}</Detail>
        <Detail name={text.valid}>
          <Time value={relation.validFrom} /> –{" "}
          {relation.validTo ? <Time value={relation.validTo} /> : text.now}
        </Detail>
        <Detail name={text.recorded}>
          <Time value={provenance.recordedAt} /> {text.by} {principalName(provenance.actor)}
          {provenance.reason && `: ${provenance.reason}`}
        </Detail>
        {retirement && (
          <Detail name={text.forgotten}>
            <Time value={retirement.recordedAt} /> {text.by} {principalName(retirement.actor)}
            {retirement.reason && `: ${retirement.reason}`}
          </Detail>
        )}
        <Detail name={text.id}>
          <code>{relation.id}</code>
        </Detail>
      </dl>
      <Data value={properties} title={text.properties} />
    </Page>
  );
}
