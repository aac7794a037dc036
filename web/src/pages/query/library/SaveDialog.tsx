import { useState } from "react";
import { Form } from "react-aria-components";
import { Button } from "../../../ui/Button";
import { Checkbox, TextField } from "../../../ui/Field";
import { Dialog, DialogButtons } from "../../../ui/Overlay";
import type { QueryRun } from "../tabs/tabs";
import { text } from "../text";
import { useSaveQuery } from "./useSavedQueries";

/** The button that saves a query with a name, for oneself or for everyone. */
export function SaveDialog({ name, run }: { name: string; run: QueryRun }) {
  return (
    <Dialog title={text.saveTitle} trigger={<Button isDisabled={!run.query.trim()}>{text.save}</Button>}>
      {(close) => <SaveForm initialName={name} run={run} onSaved={close} />}
    </Dialog>
  );
}

function SaveForm({
  initialName,
  run,
  onSaved,
}: {
  initialName: string;
  run: QueryRun;
  onSaved: () => void;
}) {
  const [name, setName] = useState(initialName);
  const [isShared, setShared] = useState(false);
  const save = useSaveQuery();
  return (
    <Form
      style={{ display: "contents" }}
      onSubmit={(event) => {
        event.preventDefault();
        save.mutate({ ...run, name: name.trim(), isShared }, { onSuccess: onSaved });
      }}
    >
      <TextField
        label={text.name}
        hint={text.nameHint}
        isRequired
        autoFocus
        value={name}
        onChange={setName}
      />
      <Checkbox isSelected={isShared} onChange={setShared}>
        {text.share}
      </Checkbox>
      <DialogButtons error={save.error}>
        <Button type="submit" emphasis="primary" isPending={save.isPending}>
          {text.save.replace("…", "")}
        </Button>
      </DialogButtons>
    </Form>
  );
}
