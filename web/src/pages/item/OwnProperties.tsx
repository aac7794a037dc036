import type { ReactNode } from "react";
import type { ShownItemFragment } from "../../api/operations";
import { typeName } from "../../domain/kinds";
import { propertyLabel, propertyNames } from "../../domain/properties";
import { Section } from "../../ui/Page";
import { propertyValue } from "../../ui/propertyValue";
import { Detail } from "./Detail";
import styles from "./item.module.css";

/** The properties of a node of the tenant's own, under the name of its type. */
export function OwnProperties({ item, actions }: { item: ShownItemFragment; actions?: ReactNode }) {
  const values = item.properties as Record<string, unknown>;
  return (
    <Section title={typeName(item)} actions={actions}>
      <dl className={`${styles.details} ${styles.properties}`}>
        {propertyNames([item]).map((name) => (
          <Detail key={name} name={propertyLabel(name)}>
            {propertyValue(values[name])}
          </Detail>
        ))}
      </dl>
    </Section>
  );
}
