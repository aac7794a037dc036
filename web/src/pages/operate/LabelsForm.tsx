import { useMutation } from "@tanstack/react-query";
import { useState } from "react";
import { Form } from "react-aria-components";
import { unwrap, type ApiError } from "../../api/errors";
import { useWrite } from "../../api/hooks";
import { ConfigureTenant, LabelChanges, type LabelChangesQuery } from "../../api/operations";
import { request } from "../../api/request";
import { useTenant } from "../../api/tenant";
import { Button } from "../../ui/Button";
import { CodeText } from "../../ui/CodeText";
import { TextField } from "../../ui/Field";
import { ItemLink } from "../../ui/Item";
import { Dialog, DialogButtons } from "../../ui/Overlay";
import { ErrorPanel } from "../../ui/States";
import styles from "./operate.module.css";
import { splitNames } from "./splitNames";
import { text } from "./text";

const SETTINGS = ["pinnedLabels", "withheldLabels", "ignoredLabels"] as const;
const EFFECTS = ["withdrawn", "readAgain", "pinned", "unpinned", "withheld"] as const;

type Setting = (typeof SETTINGS)[number];
type Labels = Partial<Record<Setting, string[]>>;

/** The labels that a tenant pins, withholds and ignores. A change applies to existing data, so it is previewed first. */
export function LabelsForm({ settings }: { settings: Readonly<Record<Setting, readonly string[]>> }) {
  const tenant = useTenant();
  const [edits, setEdits] = useState<Partial<Record<Setting, string>>>({});
  const write = useWrite(ConfigureTenant);
  // It reads the whole tenant, so it isn't repeated whenever an item changes.
  const preview = useMutation<LabelChangesQuery, ApiError, Labels>({
    mutationFn: (labels) => request(LabelChanges, labels, tenant),
  });
  const save = useMutation<unknown, ApiError, Labels>({
    mutationFn: async (input) => unwrap((await write.mutateAsync({ input })).configureTenant),
    onSuccess: () => {
      setEdits({});
      preview.reset();
    },
  });
  const changes = Object.entries(edits).map(([name, labels]) => [name, splitNames(labels)] as const);
  return (
    <Form
      className={styles.form}
      onSubmit={(event) => {
        event.preventDefault();
        preview.mutate(Object.fromEntries(changes));
      }}
    >
      <h2>{text.labels.title}</h2>
      <p>
        <CodeText>{text.labels.hint}</CodeText>
      </p>
      <div className={styles.fields}>
        {SETTINGS.map((name) => (
          <TextField
            key={name}
            {...text.labels[name]}
            value={edits[name] ?? settings[name].join(", ")}
            onChange={(value) => setEdits({ ...edits, [name]: value })}
          />
        ))}
      </div>
      {preview.error && <ErrorPanel error={preview.error} />}
      <div>
        <Button type="submit" isPending={preview.isPending} isDisabled={changes.length === 0}>
          {text.labels.preview}
        </Button>{" "}
        <span role="status">{save.isSuccess && changes.length === 0 && text.settingsSaved}</span>
      </div>
      {preview.isSuccess && (
        <Dialog title={text.labels.previewTitle} isOpen onOpenChange={preview.reset}>
          <Effects {...preview.data} />
          <DialogButtons error={save.error}>
            <Button
              emphasis="primary"
              isPending={save.isPending}
              onPress={() => save.mutate(preview.variables)}
            >
              {text.labels.apply}
            </Button>
            <Button onPress={preview.reset}>{text.labels.cancel}</Button>
          </DialogButtons>
        </Dialog>
      )}
    </Form>
  );
}

function Effects({ labelPreview: preview }: LabelChangesQuery) {
  const effects = EFFECTS.filter((name) => preview[name].itemCount > 0);
  return (
    <>
      {effects.length === 0 && <p>{text.labels.noEffect}</p>}
      {!preview.isCountExact && <p>{text.labels.inexact}</p>}
      {effects.map((name) => (
        <section key={name}>
          <h3>
            {text.labels.effects[name]}: {preview[name].itemCount.toLocaleString()}
          </h3>
          <ul>
            {preview[name].items.map((item) => (
              <li key={item.id}>
                <ItemLink item={item} />
              </li>
            ))}
          </ul>
        </section>
      ))}
    </>
  );
}
