import { useMutation } from "@tanstack/react-query";
import { graphqlLanguageSupport } from "cm6-graphql";
import { useState } from "react";
import { unwrap, type ApiError } from "../../api/errors";
import { useWrite } from "../../api/hooks";
import { ApplyTypes, InferredTypes, type TypesChangeFragment } from "../../api/operations";
import { request } from "../../api/request";
import { useTenant } from "../../api/tenant";
import { Button } from "../../ui/Button";
import { CodeText } from "../../ui/CodeText";
import { ErrorPanel } from "../../ui/States";
import { CodeEditor } from "../query/editor/CodeEditor";
import { text } from "./text";
import { TypeCards } from "./TypeCards";
import styles from "./types.module.css";

const LANGUAGE = graphqlLanguageSupport();
const CHANGE_LISTS = ["breakingChanges", "brokenOperations", "additions", "notices"] as const;

interface TypesEditorProps {
  /** The definitions that hold now; empty if there are none. */
  appliedText: string;
  onApplied: () => void;
  onCancel: () => void;
}

/** An editor for the type definitions. A text can be applied only while its preview is shown. */
export default function TypesEditor({ appliedText, onApplied, onCancel }: TypesEditorProps) {
  const tenant = useTenant();
  const [originalText] = useState(appliedText);
  const [draft, setDraft] = useState(appliedText);
  const write = useWrite(ApplyTypes);

  // These two read all of the tenant's nodes, so they aren't repeated whenever an item changes.
  const infer = useMutation<string, ApiError>({
    mutationFn: async () => (await request(InferredTypes, {}, tenant)).typedefs.inferred,
    onSuccess: setDraft,
  });
  const preview = useMutation<TypesChangeFragment, ApiError, { draft: string; appliedText: string }>({
    mutationFn: async ({ draft }) => {
      const input = { text: draft, dryRun: true };
      return unwrap((await request(ApplyTypes, { input }, tenant)).applyTypedefs);
    },
  });

  const isPreviewCurrent =
    preview.variables?.draft === draft && preview.variables.appliedText === appliedText;
  const change = isPreviewCurrent ? preview.data : undefined;
  const isBreaking = Boolean(change?.breakingChanges.length);

  // Force doesn't accept exposure, so a private type whose nodes would stay public is refused.
  const apply = useMutation<unknown, ApiError>({
    mutationFn: async () => {
      const input = { text: draft, force: isBreaking };
      return unwrap((await write.mutateAsync({ input })).applyTypedefs);
    },
    onSuccess: onApplied,
  });

  const isEmpty = !draft.trim();
  function showPreview() {
    if (isEmpty) return;
    apply.reset();
    preview.mutate({ draft, appliedText });
  }

  // The errors of a preview stay while they are being mended.
  const error = apply.error ?? preview.error ?? infer.error;
  return (
    <div className={styles.editor}>
      <CodeEditor
        label={text.definitions}
        hint={text.example}
        value={draft}
        extensions={LANGUAGE}
        isFocused
        onChange={setDraft}
        onRun={showPreview}
      />
      {appliedText !== originalText && apply.isIdle && (
        <p role="alert" className={styles.warning}>
          {text.changedMeanwhile}
        </p>
      )}
      <div className={styles.form}>
        <Button emphasis="primary" isDisabled={isEmpty} isPending={preview.isPending} onPress={showPreview}>
          {text.preview}
        </Button>
        {isEmpty && (
          <Button isPending={infer.isPending} onPress={() => infer.mutate()}>
            {text.infer}
          </Button>
        )}
        <Button onPress={onCancel}>{text.cancel}</Button>
      </div>
      {error && <ErrorPanel error={error} />}
      {change && !change.isChanged && <p role="status">{text.unchanged}</p>}
      {change?.isChanged && (
        <section className={styles.editor} aria-label={text.change}>
          <p role="status">{text.fits}</p>
          {CHANGE_LISTS.map((name) => (
            <ChangeList key={name} title={text.changeLists[name]} lines={change[name]} />
          ))}
          <div>
            <Button
              emphasis={isBreaking ? "danger" : "primary"}
              isPending={apply.isPending}
              onPress={() => apply.mutate()}
            >
              {isBreaking ? text.applyBreaking : text.apply}
            </Button>
          </div>
          <h3>{text.accessAfterwards}</h3>
          <TypeCards types={change.access} />
        </section>
      )}
    </div>
  );
}

function ChangeList({ title, lines }: { title: string; lines: readonly string[] }) {
  if (lines.length === 0) return null;
  return (
    <div>
      <h3>{title}</h3>
      <ul className={styles.changes} aria-label={title}>
        {lines.map((line, index) => (
          <li key={index}>
            <CodeText>{line}</CodeText>
          </li>
        ))}
      </ul>
    </div>
  );
}
