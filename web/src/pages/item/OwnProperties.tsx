import type { ReactNode } from "react";
import type { ShownItemFragment } from "../../api/operations";
import { PropertyClaims } from "../../claims/NodeClaims";
import { typeName } from "../../domain/kinds";
import { propertyLabel, propertyNames } from "../../domain/properties";
import { Section } from "../../ui/Page";
import { propertyValue } from "../../ui/propertyValue";
import { Detail } from "./Detail";
import styles from "./item.module.css";

interface OwnPropertiesProps {
  item: ShownItemFragment;
  actions?: ReactNode;
  /** Whether each value leads to its claims, which takes a request for each. */
  showsClaims?: boolean;
}

/** The properties of a node of the tenant's own, under the name of its type. */
export function OwnProperties({ item, actions, showsClaims }: OwnPropertiesProps) {
  const values = item.properties as Record<string, unknown>;
  return (
    <Section title={typeName(item)} actions={actions}>
      <dl className={`${styles.details} ${styles.properties}`}>
        {propertyNames([item])
          .filter((name) => propertyValue(values[name]) !== null)
          .map((name) => (
            <Detail key={name} name={propertyLabel(name)}>
              {propertyValue(values[name])}
              {showsClaims && <PropertyClaims node={item} property={name} />}
            </Detail>
          ))}
      </dl>
    </Section>
  );
}
