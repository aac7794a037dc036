import { useState } from "react";
import { useRead } from "../api/hooks";
import { KindProperties, type CuratedItemFragment, type KindPropertiesQuery } from "../api/operations";
import { PLAIN_KIND } from "../domain/kinds";
import { principalName } from "../domain/principals";
import {
  changedProperties,
  formatProperty,
  inferType,
  isMultiline,
  propertyLabel,
  type Property,
} from "../domain/properties";
import { propertyDifferences, versionDifferences } from "../domain/versions";
import { Button } from "../ui/Button";
import { Differences } from "../ui/Differences";
import { TextField } from "../ui/Field";
import { ItemLink } from "../ui/Item";
import type { ItemDialogProps } from "./ItemActions";
import styles from "./curation.module.css";
import { text } from "./text";
import { WriteDialog } from "./WriteDialog";

type Kind = KindPropertiesQuery["catalog"]["kinds"][number];

/** Properties that say what an item is, or that the server computes. They can't be corrected. */
const FIXED: Readonly<Record<string, readonly string[]>> = {
  "": ["external_key"],
  Fact: ["subject", "predicate", "qualifier", "negated"],
  Insight: ["method", "memory_count", "monthly_counts", "trend"],
  Goal: ["method"],
  Task: ["method"],
};

/** Properties that people seldom correct. They are folded, like those without a value. */
const SECONDARY: Readonly<Record<string, readonly string[]>> = {
  Fact: ["tense", "category", "confidence"],
  Goal: ["tags"],
  Task: ["category"],
  amount: ["text", "category"],
  statement: ["title", "category", "tags"],
  thread: ["text", "category", "tags"],
};

/** Change the text and the properties of an item. */
export function CorrectDialog({ item, onClose }: ItemDialogProps) {
  const catalog = useRead(KindProperties, {});
  const kind =
    item.kind === PLAIN_KIND
      ? { name: PLAIN_KIND, text: "", properties: [] }
      : catalog.data?.catalog.kinds.find(({ name }) => name === item.kind);
  return kind ? <CorrectForm item={item} kind={kind} onClose={onClose} /> : null;
}

function CorrectForm({ item, kind, onClose }: ItemDialogProps & { kind: Kind }) {
  // The item is read again when somebody changes it. What is being written stays, and the newer version is shown.
  const [original, setOriginal] = useState(item);
  const [texts, setTexts] = useState<Record<string, string>>({});
  const properties = editableProperties(kind, original);
  const before = original.properties as Record<string, unknown>;
  const set = changedProperties(properties, before, texts);
  const isChanged = Object.keys(set).length > 0;

  const fieldOf = (property: Property, index: number) => (
    <PropertyField
      key={property.name}
      property={property}
      label={
        item.kind === "Fact" && property.name === "object" ? text.factObject : propertyLabel(property.name)
      }
      isMainText={property.name === kind.text}
      isFirst={index === 0}
      value={texts[property.name] ?? formatProperty(before[property.name])}
      onChange={(value) => setTexts({ ...texts, [property.name]: value })}
    />
  );
  const secondary = new Map(Object.entries(SECONDARY)).get(
    item.kind === "Insight" ? String(before.category) : item.kind,
  );
  const isPrimary = ({ name }: Property) =>
    name !== "pinned" &&
    !secondary?.includes(name) &&
    (name === kind.text || (before[name] ?? null) !== null);
  const further = properties.filter((property) => !isPrimary(property));
  return (
    <WriteDialog
      title={text.correctTitle}
      action={text.correct}
      done={text.corrected}
      hasPreview={false}
      writes={
        isChanged
          ? (reason) => [{ correctItem: { id: item.id, ifVersion: item.version, set, reason } }]
          : undefined
      }
      onClose={onClose}
    >
      {item.kind === "Fact" && <ItemLink item={original} />}
      {properties.filter(isPrimary).map(fieldOf)}
      {further.length > 0 && (
        <details>
          <summary>{text.moreProperties}</summary>
          <div className={styles.form}>{further.map((property) => fieldOf(property, -1))}</div>
        </details>
      )}
      {item.version > original.version && (
        <NewerVersion
          original={original}
          newer={item}
          onTake={() => {
            setOriginal(item);
            setTexts({});
          }}
        />
      )}
      {isChanged && (
        <section aria-label={text.effects} className={styles.preview}>
          <Differences
            differences={propertyDifferences(before, { ...before, ...set })}
            mainText={kind.text}
          />
        </section>
      )}
    </WriteDialog>
  );
}

function editableProperties(kind: Kind, item: CuratedItemFragment): Property[] {
  const { text: fullText, object } = item.properties as Record<string, unknown>;
  // The server derives it from the object.
  const hasDerivedText = kind.name === "Fact" && object && String(fullText).endsWith(String(object));
  const fixed = [...(FIXED[""] ?? []), ...(FIXED[kind.name] ?? []), ...(hasDerivedText ? ["text"] : [])];
  const declared = new Set(kind.properties.map(({ name }) => name));
  // Plain nodes, and the items of an open catalog, have properties that nobody declared.
  const undeclared = Object.entries(item.properties as object).flatMap(([name, value]) => {
    const type = kind.name === PLAIN_KIND ? inferType(value) : "ANY";
    return type && !declared.has(name) ? [{ name, type }] : [];
  });
  const properties = [...kind.properties, ...undeclared].filter(({ name }) => !fixed.includes(name));
  return properties.sort((a, b) => Number(b.name === kind.text) - Number(a.name === kind.text));
}

interface PropertyFieldProps {
  property: Property;
  label: string;
  isMainText: boolean;
  isFirst: boolean;
  value: string;
  onChange: (value: string) => void;
}

function PropertyField({ property, label, isMainText, isFirst, value, onChange }: PropertyFieldProps) {
  const { name, type } = property;
  const hint = type.endsWith("_LIST")
    ? text.listHint
    : type === "BOOLEAN"
      ? text.trueOrFalse
      : type === "DATETIME"
        ? text.timeHint
        : undefined;
  const isLong = isMainText && !["name", "title"].includes(name);
  return (
    <TextField
      label={label}
      hint={hint}
      lines={isLong ? 4 : isMultiline(property) ? 2 : 1}
      autoFocus={isFirst}
      value={value}
      onChange={onChange}
    />
  );
}

interface NewerVersionProps {
  original: CuratedItemFragment;
  newer: CuratedItemFragment;
  onTake: () => void;
}

/** Says that somebody else has changed the item, and how. */
function NewerVersion({ original, newer, onTake }: NewerVersionProps) {
  return (
    <div className={styles.attention} role="alert">
      <p>{text.newerVersion(principalName(newer.provenance.actor))}</p>
      <Differences differences={versionDifferences(original, newer)} />
      <p>{text.keepMine}</p>
      <Button onPress={onTake}>{text.takeNewer}</Button>
    </div>
  );
}
