import type { ItemFacetsQuery } from "../../api/operations";
import { FILTERS, type ItemSearch } from "../../domain/itemSearch";
import { isOwnKind, PLAIN_KIND } from "../../domain/kinds";
import { Button } from "../../ui/Button";
import { Select, TextField } from "../../ui/Field";
import { Popover } from "../../ui/Overlay";
import styles from "./items.module.css";
import { text } from "./text";

interface FiltersProps {
  search: ItemSearch;
  /** The values that can be chosen; undefined while they are loaded. */
  facets: ItemFacetsQuery["selected"]["aggregate"] | undefined;
  onChange: (change: ItemSearch) => void;
}

const FACETS = ["author", "stream", "category", "label", "status"] as const;

/** The controls that restrict the list. Those without a choice are left out. */
export function Filters({ search, facets, onChange }: FiltersProps) {
  // The label of plain nodes is chosen like a kind.
  const filters = FILTERS.filter((name) => name !== "label" || search.kind !== PLAIN_KIND);
  const isOffered = (name: (typeof FACETS)[number]) =>
    filters.includes(name) && (!isOwnKind(search.kind) || name === "label" || search[name]);
  const isFiltered = filters.some((name) => search[name]);
  return (
    <div className={styles.filters} role="group" aria-label={text.filters}>
      <TextField
        label={text.contains}
        isLabelHidden
        placeholder={text.containsHint}
        type="search"
        value={search.text ?? ""}
        onChange={(value) => onChange({ text: value || undefined })}
      />
      {facets &&
        FACETS.filter(isOffered).map((name) => (
          <FacetSelect
            key={name}
            name={name}
            groups={facets[name].nodes}
            value={search[name]}
            onChange={(value) => onChange({ [name]: value })}
          />
        ))}
      <TimeFilter search={search} onChange={onChange} />
      <Select
        label={text.show}
        isLabelHidden
        options={text.lifecycles}
        value={isLifecycle(search.show) ? search.show : "current"}
        onChange={(value) => onChange({ show: value === "current" ? undefined : value })}
      />
      {isFiltered && (
        <Button
          emphasis="quiet"
          onPress={() => onChange(Object.fromEntries(filters.map((name) => [name, undefined])))}
        >
          {text.clear}
        </Button>
      )}
    </div>
  );
}

/** A button that opens the fields for the first and the last day. */
function TimeFilter({ search: { from, to }, onChange }: Omit<FiltersProps, "facets">) {
  return (
    <Popover
      label={text.time}
      trigger={<Button>{from || to ? `${from ?? "…"} – ${to ?? "…"}` : text.anyTime}</Button>}
    >
      <p>{text.timeHint}</p>
      {(["from", "to"] as const).map((name) => (
        <TextField
          key={name}
          label={text[name]}
          type="date"
          value={(name === "from" ? from : to) ?? ""}
          onChange={(value) => onChange({ [name]: value || undefined })}
        />
      ))}
    </Popover>
  );
}

function isLifecycle(value: string | undefined): value is keyof typeof text.lifecycles {
  return value !== undefined && value in text.lifecycles;
}

interface Group {
  count: number;
  keys: readonly { value: string | null; node?: object | null }[];
}

interface FacetSelectProps {
  name: (typeof FACETS)[number];
  groups: readonly Group[];
  value: string | undefined;
  onChange: (value: string | undefined) => void;
}

/** Key of the option that doesn't filter. Those of values start with `=`, since a value can be any text. */
const ANY = "any";

function FacetSelect({ name, groups, value, onChange }: FacetSelectProps) {
  const values: [value: string, label: string][] = groups.flatMap(({ count, keys: [key] }) =>
    // A declared kind may have a `status` of its own, which the filter doesn't take.
    key?.value && (name !== "status" || key.value in text.statuses)
      ? [[key.value, `${nameOf(name, key.value, key.node)} (${count.toLocaleString()})`] as const]
      : [],
  );
  if (value && !values.some(([key]) => key === value)) values.push([value, value]);
  if (!values.length) return null;
  return (
    <Select
      label={text.facets[name]}
      isLabelHidden
      options={{
        [ANY]: text.any[name],
        ...Object.fromEntries(values.map(([key, label]) => [`=${key}`, label])),
      }}
      value={value ? `=${value}` : ANY}
      onChange={(key) => onChange(key === ANY ? undefined : key.slice(1))}
    />
  );
}

function nameOf(facet: string, value: string, node: object | null | undefined): string {
  if (facet === "status" && value in text.statuses) return text.statuses[value as keyof typeof text.statuses];
  if (node && "name" in node && typeof node.name === "string") return node.name;
  return value;
}
