import { Fragment } from "react";
import { useRead } from "../../api/hooks";
import { AppliedTypes, type TypeRulesFragment } from "../../api/operations";
import { CodeText } from "../../ui/CodeText";
import { Page, Section } from "../../ui/Page";
import { Empty, Loaded } from "../../ui/States";
import { TeamList } from "./TeamList";
import { text } from "./text";
import styles from "./types.module.css";

/** Who may read and write each of the tenant's types, and who belongs to its teams. */
export function TypesPage() {
  return (
    <Page title={text.title}>
      <Section title={text.types}>
        <Loaded read={useRead(AppliedTypes, {})}>
          {({ typedefs }) => (
            <>
              {typedefs.access.length === 0 && (
                <Empty title={text.noTypes}>
                  <p>
                    <CodeText>{text.applyHint}</CodeText>
                  </p>
                </Empty>
              )}
              <div className={styles.cards}>
                {typedefs.access.map((type) => (
                  <TypeRules key={type.name} type={type} />
                ))}
              </div>
              {typedefs.text && (
                <details className={styles.file}>
                  <summary>{text.file}</summary>
                  <pre>{typedefs.text}</pre>
                </details>
              )}
            </>
          )}
        </Loaded>
      </Section>
      <TeamList />
    </Page>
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
