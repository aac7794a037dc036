import { useMutation } from "@tanstack/react-query";
import { Link } from "@tanstack/react-router";
import { useState } from "react";
import { Form } from "react-aria-components";
import { unwrap, type ApiError } from "../../api/errors";
import { useRead, useWrite } from "../../api/hooks";
import {
  AddInstruction,
  ConfigureTenant,
  MemorySettings,
  RemoveInstruction,
  type MemorySettingsQuery,
} from "../../api/operations";
import { Button } from "../../ui/Button";
import { ConfirmButton } from "../../ui/ConfirmButton";
import { TextField } from "../../ui/Field";
import { ErrorPanel, Loaded } from "../../ui/States";
import { CallsForm } from "./CallsForm";
import { findDaysProblem } from "./days";
import { LabelsForm } from "./LabelsForm";
import styles from "./operate.module.css";
import { Table } from "./Table";
import { text } from "./text";

/** The memories of this owner are the instructions of the language model. */
const INSTRUCTIONS_OWNER = "memql:consolidation";
/** The model is given no more than this. */
const MAX_INSTRUCTION_CHARACTERS = 4000;

/** What governs the memory of this tenant. Changes need no restart. */
export function MemoryPanel() {
  const read = useRead(MemorySettings, { owner: INSTRUCTIONS_OWNER });
  return (
    <Loaded read={read} lines={6}>
      {({ catalog, memories }) => (
        <div className={styles.form}>
          <PeriodsForm settings={catalog.settings} />
          <LabelsForm settings={catalog.settings} />
          <CallsForm settings={catalog.settings} />
          <Instructions
            instructions={memories.nodes.filter((each) => each.domain === "AGENT" && !each.validTo)}
          />
        </div>
      )}
    </Loaded>
  );
}

function PeriodsForm({ settings }: { settings: MemorySettingsQuery["catalog"]["settings"] }) {
  // Only edited values are sent, so that another administrator's change to the other one stays.
  const [edits, setEdits] = useState<Partial<Record<keyof typeof text.periods, string>>>({});
  const write = useWrite(ConfigureTenant);
  const save = useMutation<unknown, ApiError>({
    mutationFn: async () => {
      const input = Object.fromEntries(Object.entries(edits).map(([name, days]) => [name, Number(days)]));
      unwrap((await write.mutateAsync({ input })).configureTenant);
    },
    onSuccess: () => setEdits({}),
  });
  const values = Object.values(edits);
  const canSave = values.length > 0 && !values.some(findDaysProblem);
  return (
    <Form
      className={styles.form}
      onSubmit={(event) => {
        event.preventDefault();
        if (canSave) save.mutate();
      }}
    >
      <div className={styles.fields}>
        {(["defaultTtlDays", "activationHalfLifeDays"] as const).map((name) => (
          <TextField
            key={name}
            {...text.periods[name]}
            inputMode="numeric"
            value={edits[name] ?? String(settings[name] ?? "")}
            problem={findDaysProblem(edits[name] ?? "")}
            validationBehavior="aria"
            onChange={(value) => setEdits({ ...edits, [name]: value })}
          />
        ))}
      </div>
      {save.error && <ErrorPanel error={save.error} />}
      <div>
        <Button type="submit" emphasis="primary" isPending={save.isPending} isDisabled={!canSave}>
          {text.saveSettings}
        </Button>{" "}
        <span role="status">{save.isSuccess && values.length === 0 && text.settingsSaved}</span>
      </div>
    </Form>
  );
}

function Instructions({ instructions }: { instructions: MemorySettingsQuery["memories"]["nodes"] }) {
  const [draft, setDraft] = useState("");
  const write = useWrite(AddInstruction);
  const remove = useWrite(RemoveInstruction);
  const add = useMutation<unknown, ApiError>({
    mutationFn: async () => {
      const input = { text: draft.trim(), owner: INSTRUCTIONS_OWNER, domain: "AGENT" } as const;
      unwrap((await write.mutateAsync({ input })).remember);
    },
    onSuccess: () => setDraft(""),
  });
  const length = [...instructions.map((each) => each.text), draft.trim()].join("\n").length;
  const isTooLong = length > MAX_INSTRUCTION_CHARACTERS;
  return (
    <>
      <h2>{text.instructions}</h2>
      {instructions.length > 0 && (
        <Table columns={[text.instruction]} hasActions>
          {instructions.map(({ id, text: instruction }) => (
            <tr key={id}>
              <td className={styles.instruction}>
                <Link to="/item/$id" params={{ id }}>
                  {instruction}
                </Link>
              </td>
              <td className={styles.rowActions}>
                <ConfirmButton
                  label={text.removeRule}
                  title={text.removeInstructionTitle}
                  onConfirm={async () => unwrap((await remove.mutateAsync({ input: { id } })).forgetItem)}
                >
                  <p>{text.removeInstructionText}</p>
                </ConfirmButton>
              </td>
            </tr>
          ))}
        </Table>
      )}
      <TextField
        label={text.newInstruction}
        hint={text.instructionHint}
        lines={3}
        value={draft}
        problem={isTooLong ? text.instructionsTooLong(MAX_INSTRUCTION_CHARACTERS) : undefined}
        validationBehavior="aria"
        onChange={setDraft}
      />
      {add.error && <ErrorPanel error={add.error} />}
      <div>
        <Button
          onPress={() => add.mutate()}
          isPending={add.isPending}
          isDisabled={!draft.trim() || isTooLong}
        >
          {text.addInstruction}
        </Button>
      </div>
    </>
  );
}
