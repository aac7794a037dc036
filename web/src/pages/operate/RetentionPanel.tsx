import { Link } from "@tanstack/react-router";
import { unwrap } from "../../api/errors";
import { useRead, useWrite } from "../../api/hooks";
import { ApplyRetentionRules, RemoveRetentionRule, RetentionRules } from "../../api/operations";
import { principalName } from "../../domain/principals";
import { ConfirmButton } from "../../ui/ConfirmButton";
import { Empty, Loaded } from "../../ui/States";
import { AddRuleDialog } from "./AddRuleDialog";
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
        <AddRuleDialog />
      </div>
      <Loaded read={read} lines={4}>
        {({ items }) =>
          items.nodes.length === 0 ? (
            <Empty title={text.noRules}>
              <p>{text.noRulesHint}</p>
            </Empty>
          ) : (
            <Table columns={[text.name, text.appliesTo, text.eraseAfter, text.query]} hasActions>
              {items.nodes.map((rule) => (
                <tr key={rule.id}>
                  <th scope="row">
                    <Link to="/item/$id" params={{ id: rule.id }}>
                      {"name" in rule && rule.name ? rule.name : rule.id}
                    </Link>
                  </th>
                  <td>{"allOwners" in rule && rule.allOwners ? text.everyone : principalName(rule.owner)}</td>
                  <td>{("eraseAfterDays" in rule ? rule.eraseAfterDays : null) ?? text.neverErased}</td>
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
      onConfirm={async () => {
        // A long run takes several requests.
        for (let isDone = false; !isDone;) {
          const response = await apply.mutateAsync({ input: { rules: [id] } });
          isDone = unwrap(response.applyRetentionRules).isDone;
        }
      }}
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
