import { useState } from "react";
import { useRead } from "../../api/hooks";
import { ItemToCurate } from "../../api/operations";
import { ItemPicker } from "../../curation/ItemPicker";
import { toLocalInput } from "../../domain/dates";
import { Button } from "../../ui/Button";
import { Checkbox, Select, TextField } from "../../ui/Field";
import styles from "./audit.module.css";
import type { AuditSearch } from "./route";
import { text } from "./text";

const ANY = "any";

interface FiltersProps {
  search: AuditSearch;
  onChange: (search: AuditSearch) => void;
}

/** The filters of the audit log, which are in the address. */
export function Filters({ search, onChange }: FiltersProps) {
  const { actor, command, item, since, until } = search;
  const chosen = useRead(ItemToCurate, { id: item ?? "" }, { isEnabled: item !== undefined });
  const isFiltered = Boolean(actor || command || item || since || until);
  // Only narrow screens fold them.
  const [isFolded, setFolded] = useState(!isFiltered);
  const commands = {
    [ANY]: text.anyCommand,
    ...text.commands,
    ...(command && !text.commands[command] && { [command]: command }),
  };
  return (
    <section aria-label={text.filters} className={styles.filters} data-folded={isFolded || undefined}>
      <span className={styles.unfold}>
        <Button aria-expanded={!isFolded} onPress={() => setFolded(!isFolded)}>
          {text.filters}
        </Button>
      </span>
      <ActorField key={actor} actor={actor} onChange={(value) => onChange({ actor: value })} />
      <Select
        label={text.command}
        options={commands}
        value={command ?? ANY}
        onChange={(value) => onChange({ command: value === ANY ? undefined : value })}
      />
      <TimeField label={text.since} value={since} onChange={(value) => onChange({ since: value })} />
      <TimeField label={text.until} value={until} onChange={(value) => onChange({ until: value })} />
      <div className={styles.itemFilter}>
        <ItemPicker
          label={text.item}
          value={item ? (chosen.data?.item ?? undefined) : undefined}
          onChange={(value) => onChange({ item: value?.id })}
        />
      </div>
      <span className={styles.always}>
        <Checkbox
          isSelected={Boolean(search.withoutServer)}
          onChange={(isSelected) => onChange({ withoutServer: isSelected || undefined })}
        >
          {text.withoutServer}
        </Checkbox>
      </span>
      {isFiltered && (
        <Button
          onPress={() =>
            onChange({
              actor: undefined,
              command: undefined,
              item: undefined,
              since: undefined,
              until: undefined,
            })
          }
        >
          {text.clear}
        </Button>
      )}
    </section>
  );
}

/** The name of a principal. It applies when the field is left, or with Enter. */
function ActorField({ actor, onChange }: { actor?: string; onChange: (actor?: string) => void }) {
  const [value, setValue] = useState(actor ?? "");
  const apply = () => {
    if (value.trim() !== (actor ?? "")) onChange(value.trim() || undefined);
  };
  return (
    <TextField
      label={text.actor}
      value={value}
      onChange={setValue}
      onBlur={apply}
      onKeyDown={(event) => {
        if (event.key === "Enter") apply();
      }}
    />
  );
}

interface TimeFieldProps {
  label: string;
  value?: string;
  onChange: (time?: string) => void;
}

function TimeField({ label, value, onChange }: TimeFieldProps) {
  return (
    <TextField
      label={label}
      type="datetime-local"
      value={value && !Number.isNaN(Date.parse(value)) ? toLocalInput(value) : ""}
      onChange={(input) => onChange(input ? new Date(input).toISOString() : undefined)}
    />
  );
}
