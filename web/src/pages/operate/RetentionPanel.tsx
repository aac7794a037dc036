import { useMutation } from "@tanstack/react-query";
import { Link } from "@tanstack/react-router";
import { useState } from "react";
import { Form } from "react-aria-components";
import { unwrap, type ApiError } from "../../api/errors";
import { useRead, useWrite } from "../../api/hooks";
import {
  AddRetentionRule,
  ApplyRetentionRules,
  RemoveRetentionRule,
  RetentionRules,
} from "../../api/operations";
import { Button } from "../../ui/Button";
import { Checkbox, TextField } from "../../ui/Field";
import { Dialog } from "../../ui/Overlay";
import { Empty, ErrorPanel, Loaded } from "../../ui/States";
import { ConfirmButton } from "../../ui/ConfirmButton";
import styles from "./operate.module.css";
import { Table } from "./Table";
import { text } from "./text";

/** The rules that say what this tenant forgets by itself. */
export function RetentionPanel() {
  const read = useRead(RetentionRules, {});
  const refresh = () => read.refetch();
  return (
    <>
      <div className={styles.toolbar}>
        <p>{text.retentionHint}</p>
        <AddRuleDialog onAdded={refresh} />
      </div>
      <Loaded read={read} lines={4}>
        {({ items }) =>
          items.nodes.length === 0 ? (
            <Empty title={text.noRules}>
              <p>{text.noRulesHint}</p>
            </Empty>
          ) : (
            <Table columns={[text.name, text.appliesTo, text.query]} hasActions>
              {items.nodes.map((rule) => (
                <tr key={rule.id}>
                  <th scope="row">
                    <Link to="/item/$id" params={{ id: rule.id }}>
                      {"name" in rule && rule.name ? rule.name : rule.id}
                    </Link>
                  </th>
                  <td>{"allOwners" in rule && rule.allOwners ? text.everyone : rule.owner}</td>
                  <td>
                    <code>{"query" in rule ? rule.query : ""}</code>
                  </td>
                  <td className={styles.rowActions}>
                    {"query" in rule && rule.query && (
                      <Link to="/query" search={{ q: rule.query }}>
                        {text.showItems}
                      </Link>
                    )}
                    <ApplyButton id={rule.id} />
                    <RemoveButton id={rule.id} onRemoved={refresh} />
                  </td>
                </tr>
              ))}
            </Table>
          )
        }
      </Loaded>
    </>
  );
}

function ApplyButton({ id }: { id: string }) {
  const apply = useWrite(ApplyRetentionRules);
  return (
    <ConfirmButton
      label={text.forgetNow}
      title={text.forgetNowTitle}
      onConfirm={async () =>
        unwrap((await apply.mutateAsync({ input: { rules: [id] } })).applyRetentionRules)
      }
    >
      <p>{text.forgetNowText}</p>
    </ConfirmButton>
  );
}

function RemoveButton({ id, onRemoved }: { id: string; onRemoved: () => Promise<unknown> }) {
  const remove = useWrite(RemoveRetentionRule);
  return (
    <ConfirmButton
      label={text.removeRule}
      title={text.removeRuleTitle}
      onConfirm={async () => {
        unwrap((await remove.mutateAsync({ input: { id } })).forgetItem);
        await onRemoved();
      }}
    >
      <p>{text.removeRuleText}</p>
    </ConfirmButton>
  );
}

const EXAMPLE =
  "MATCH (m:Memory) WHERE coalesce(m.accessed_at, m.recorded_at) < datetime() - duration({months: 6}) RETURN m";

function AddRuleDialog({ onAdded }: { onAdded: () => Promise<unknown> }) {
  const [isOpen, setOpen] = useState(false);
  const [name, setName] = useState("");
  const [query, setQuery] = useState(EXAMPLE);
  const [isForAll, setForAll] = useState(false);
  const write = useWrite(AddRetentionRule);
  const add = useMutation<unknown, ApiError>({
    mutationFn: async () => {
      const properties = { name, query, ...(isForAll && { all_owners: true }) };
      unwrap((await write.mutateAsync({ input: { kind: "RetentionRule", properties } })).rememberItem);
    },
    onSuccess: () => {
      setOpen(false);
      setName("");
      return onAdded();
    },
  });
  return (
    <Dialog
      title={text.addRule}
      isOpen={isOpen}
      onOpenChange={setOpen}
      trigger={<Button emphasis="primary">{text.addRule}</Button>}
    >
      <Form
        className={styles.form}
        onSubmit={(event) => {
          event.preventDefault();
          add.mutate();
        }}
      >
        <TextField label={text.name} value={name} onChange={setName} isRequired autoFocus />
        <TextField
          label={text.query}
          hint={text.ruleQueryHint}
          value={query}
          onChange={setQuery}
          lines={4}
          isRequired
        />
        <Checkbox isSelected={isForAll} onChange={setForAll}>
          {text.forAllOwners}
        </Checkbox>
        {add.error && <ErrorPanel error={add.error} />}
        <div className={styles.buttons}>
          <Button type="submit" emphasis="primary" isPending={add.isPending}>
            {text.addRule}
          </Button>
        </div>
      </Form>
    </Dialog>
  );
}
