import { useMutation } from "@tanstack/react-query";
import { useState } from "react";
import { Form } from "react-aria-components";
import { unwrap, type ApiError } from "../../api/errors";
import { useWrite } from "../../api/hooks";
import { ConfigureTenant } from "../../api/operations";
import { Button } from "../../ui/Button";
import { CodeText } from "../../ui/CodeText";
import { Checkbox, TextField } from "../../ui/Field";
import { ErrorPanel } from "../../ui/States";
import styles from "./operate.module.css";
import { splitNames } from "./splitNames";
import { text } from "./text";

/** Whether a tenant reads the calls of tools, and which tools it leaves out. */
export function CallsForm({
  settings,
}: {
  settings: { readCalls: boolean; unreadTools: readonly string[] };
}) {
  // Only edited values are sent, so that another administrator's change to the other one stays.
  const [edits, setEdits] = useState<{ readCalls?: boolean; unreadTools?: string }>({});
  const write = useWrite(ConfigureTenant);
  const save = useMutation<unknown, ApiError>({
    mutationFn: async () => {
      const unreadTools = edits.unreadTools === undefined ? undefined : splitNames(edits.unreadTools);
      unwrap((await write.mutateAsync({ input: { ...edits, unreadTools } })).configureTenant);
    },
    onSuccess: () => setEdits({}),
  });
  const isEdited = Object.keys(edits).length > 0;
  return (
    <Form
      className={styles.form}
      aria-label={text.calls.title}
      onSubmit={(event) => {
        event.preventDefault();
        if (isEdited) save.mutate();
      }}
    >
      <h2>{text.calls.title}</h2>
      <p>
        <CodeText>{text.calls.hint}</CodeText>
      </p>
      <Checkbox
        isSelected={edits.readCalls ?? settings.readCalls}
        onChange={(readCalls) => setEdits({ ...edits, readCalls })}
      >
        {text.calls.readCalls}
      </Checkbox>
      <div className={styles.fields}>
        <TextField
          {...text.calls.unreadTools}
          value={edits.unreadTools ?? settings.unreadTools.join(", ")}
          onChange={(unreadTools) => setEdits({ ...edits, unreadTools })}
        />
      </div>
      {save.error && <ErrorPanel error={save.error} />}
      <div>
        <Button type="submit" isPending={save.isPending} isDisabled={!isEdited}>
          {text.calls.apply}
        </Button>{" "}
        <span role="status">{save.isSuccess && !isEdited && text.settingsSaved}</span>
      </div>
    </Form>
  );
}
