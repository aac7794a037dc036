import { SlidersHorizontal } from "lucide-react";
import { useRead } from "../../api/hooks";
import { GraphNames, GraphUsers } from "../../api/operations";
import { KINDS, kindStyle } from "../../domain/kinds";
import { useLabels } from "../../drawing/useLabels";
import { Button } from "../../ui/Button";
import { Checkbox, Select } from "../../ui/Field";
import { Popover } from "../../ui/Overlay";
import styles from "./graph.module.css";
import { fromList, graphSize, toList, type GraphSearch } from "./search";
import { text } from "./text";

const HIDDEN_KINDS = [
  "Event",
  "Stream",
  "SavedQuery",
  "RetentionRule",
  "ConsolidationRun",
  "AgentAnswer",
  "AgentCall",
  "AccessGrant",
  "GrantResponse",
];

interface GraphFilterProps {
  search: GraphSearch;
  onChange: (change: Partial<GraphSearch>) => void;
}

/** Which items and relations the graph has. */
export function GraphFilter({ search, onChange }: GraphFilterProps) {
  const names = useRead(GraphNames, {});
  const relationKinds = names.data?.catalog.relations.map(({ name }) => name) ?? [];
  const allKinds = [...new Set([...Object.keys(KINDS), ...useLabels().ownKinds])];
  const kinds = search.kinds ? toList(search.kinds) : allKinds.filter((kind) => !HIDDEN_KINDS.includes(kind));
  const relations = search.relations ? toList(search.relations) : relationKinds;
  return (
    <Popover
      label={text.filter}
      trigger={
        <Button>
          <SlidersHorizontal size={14} aria-hidden /> {text.filter}
        </Button>
      }
    >
      <fieldset className={styles.choices}>
        <legend>{text.kinds}</legend>
        {allKinds.map((kind) => (
          <Checkbox
            key={kind}
            isSelected={kinds.includes(kind)}
            onChange={(isSelected) => onChange({ kinds: fromList(toggle(kinds, kind, isSelected)) })}
          >
            {kindStyle(kind).plural}
          </Checkbox>
        ))}
      </fieldset>
      <fieldset className={styles.choices}>
        <legend>{text.relations}</legend>
        {relationKinds.map((kind) => (
          <Checkbox
            key={kind}
            isSelected={relations.includes(kind)}
            onChange={(isSelected) => {
              const selected = toggle(relations, kind, isSelected);
              onChange({
                relations: selected.length === relationKinds.length ? undefined : fromList(selected),
              });
            }}
          >
            {relationName(kind)}
          </Checkbox>
        ))}
      </fieldset>
      <Select
        label={text.minWeight}
        options={text.weights}
        value={String(search.minWeight ?? 0) as keyof typeof text.weights}
        onChange={(value) => onChange({ minWeight: Number(value) || undefined })}
      />
      <SizeSelect search={search} onChange={onChange} />
    </Popover>
  );
}

/** Key of the option for all users. Those of users start with `=`, since an ID can be any text. */
const ALL_USERS = "all";

/** Whose items the graph has. It offers the latest users; the page of any other leads here too. */
export function UserSelect({ search: { user }, onChange }: GraphFilterProps) {
  const users = useRead(GraphUsers, {}).data?.users.nodes ?? [];
  if (users.length < 2 && !user) return null;
  const options: Record<string, string> = { [ALL_USERS]: text.allUsers, ...(user && { [`=${user}`]: user }) };
  for (const { id, name } of users)
    options[`=${id}`] = name && name.toLowerCase() !== id ? `${name} (${id})` : (name ?? id);
  return (
    <div className={styles.user}>
      <Select<string>
        label={text.user}
        isLabelHidden
        options={options}
        value={user ? `=${user}` : ALL_USERS}
        onChange={(key) =>
          onChange({
            user: key === ALL_USERS ? undefined : key.slice(1),
            around: undefined,
            node: undefined,
            with: undefined,
          })
        }
      />
    </div>
  );
}

/** How many items the graph has at most. */
export function SizeSelect({
  search,
  onChange,
  isLabelHidden,
}: GraphFilterProps & { isLabelHidden?: boolean }) {
  return (
    <Select
      label={text.maxNodes}
      isLabelHidden={isLabelHidden}
      options={text.sizes}
      value={String(graphSize(search)) as keyof typeof text.sizes}
      onChange={(value) => onChange({ size: Number(value) })}
    />
  );
}

function toggle(values: readonly string[], value: string, isSelected: boolean): string[] {
  return isSelected ? [...values, value] : values.filter((each) => each !== value);
}

/** Return the name of a relation kind as words: `derived from` for `DERIVED_FROM`. */
export function relationName(kind: string): string {
  return kind.toLowerCase().replaceAll("_", " ");
}
