import { useRead } from "../../api/hooks";
import { ItemHistory, type ItemHistoryQuery, type ShownItemFragment } from "../../api/operations";
import { principalName } from "../../domain/principals";
import { formatProperty, propertyLabel } from "../../domain/properties";
import { useReadTime } from "../../shell/useReadTime";
import { Section } from "../../ui/Page";
import { Loaded } from "../../ui/States";
import { Time } from "../../ui/Time";
import { WordDiff } from "../../ui/WordDiff";
import styles from "./item.module.css";
import { text } from "./text";

type Version = NonNullable<ItemHistoryQuery["item"]>["history"][number];

/** The versions of an item, newest first, each with what it changed, who made it, and why. */
export function Versions({ item }: { item: ShownItemFragment }) {
  const { asOf } = useReadTime();
  const read = useRead(ItemHistory, { id: item.id, asOf });
  return (
    <Section title={text.versions}>
      <Loaded read={read}>
        {({ item: loaded }) => {
          const versions = loaded?.history ?? [];
          return (
            <ol className={styles.versions} reversed>
              {versions
                .map((version, index) => (
                  <VersionRow key={version.version} version={version} before={versions[index - 1]} />
                ))
                .reverse()}
            </ol>
          );
        }}
      </Loaded>
    </Section>
  );
}

function VersionRow({ version, before }: { version: Version; before: Version | undefined }) {
  const { actor, command, reason, recordedAt } = version.provenance;
  const changes = before ? changedValues(before, version) : [];
  return (
    <li>
      <p>
        <strong>{text.versionNumber(version.version)}</strong> <Time value={recordedAt} /> {text.by}{" "}
        {principalName(actor)} <code>{command}</code>
        {reason && <span>: {reason}</span>}
      </p>
      {before && (
        <dl className={styles.changes}>
          {changes.map(({ name, old, current }) => (
            <div key={name}>
              <dt>{name}</dt>
              <dd>
                <WordDiff before={old} after={current} />
              </dd>
            </div>
          ))}
          {!changes.length && <dd className={styles.muted}>{text.onlyTimes}</dd>}
        </dl>
      )}
    </li>
  );
}

/** Return the values that differ between two versions: properties, labels and the time for which it is true. */
function changedValues(before: Version, after: Version) {
  const [old, current] = [values(before), values(after)];
  return [...new Set([...Object.keys(old), ...Object.keys(current)])]
    .map((name) => ({
      name: propertyLabel(name),
      old: formatProperty(old[name]),
      current: formatProperty(current[name]),
    }))
    .filter((change) => change.old !== change.current);
}

function values({ properties, labels, validFrom, validTo }: Version): Record<string, unknown> {
  return {
    ...(properties as Record<string, unknown>),
    labels: labels.join(", "),
    true_from: validFrom,
    true_until: validTo,
  };
}
