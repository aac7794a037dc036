import { Fragment } from "react";
import type { TypeRulesFragment } from "../../api/operations";
import { text } from "./text";
import styles from "./types.module.css";

/** Who may read and write each type, and what a prompt gets of it. */
export function TypeCards({ types }: { types: readonly TypeRulesFragment[] }) {
  return (
    <div className={styles.cards}>
      {types.map((type) => (
        <TypeRules key={type.name} type={type} />
      ))}
    </div>
  );
}

function TypeRules({ type }: { type: TypeRulesFragment }) {
  const { name, domain, readers, publicNodeCount, rights, promptFields, isScreened } = type;
  return (
    <article aria-label={name}>
      <h3>{name}</h3>
      <dl className={styles.rules}>
        <dt>{text.read}</dt>
        <dd>
          {readers}
          {domain !== "ORGANIZATION" && publicNodeCount > 0 && (
            <p className={styles.warning}>{text.publicNodes(publicNodeCount)}</p>
          )}
        </dd>
        {rights.map(({ operation, fieldName, who, isDeclared }, index) => (
          <Fragment key={index}>
            <dt>
              {operation} {fieldName && <code>{fieldName}</code>}
            </dt>
            <dd>
              {who} {!isDeclared && <span className={styles.muted}>{text.byDefault}</span>}
            </dd>
          </Fragment>
        ))}
        <dt>{text.prompts}</dt>
        <dd>
          {promptFields.join(", ") || text.nothing}{" "}
          {isScreened && promptFields.length > 0 && <span className={styles.muted}>{text.screened}</span>}
        </dd>
      </dl>
    </article>
  );
}
