import { useMutation } from "@tanstack/react-query";
import { useEffect, useState } from "react";
import { Form } from "react-aria-components";
import { unwrap, type ApiError } from "../../api/errors";
import { useRead, useWrite } from "../../api/hooks";
import {
  AddRetentionRule,
  PreviewRetentionRule,
  RetentionTemplates,
  type PreviewRetentionRuleQuery,
  type RetentionPreviewInput,
  type RetentionTemplatesQuery,
} from "../../api/operations";
import { Button } from "../../ui/Button";
import { Checkbox, Select, TextField } from "../../ui/Field";
import { ItemList } from "../../ui/Item";
import { Dialog, DialogButtons } from "../../ui/Overlay";
import { Loaded } from "../../ui/States";
import { findDaysProblem } from "./days";
import styles from "./operate.module.css";
import { text } from "./text";

type Template = RetentionTemplatesQuery["retentionTemplates"][number];

const OWN_QUERY = "query";
const EXAMPLE =
  "MATCH (m:Memory) WHERE coalesce(m.accessed_at, m.recorded_at) < datetime() - duration({months: 6}) RETURN m";
/** Pause in typing after which the preview is read. */
const PREVIEW_DELAY_MS = 300;

/** The button and the form that add a ready rule or a query, after showing what it would forget. */
export function AddRuleDialog() {
  const templates = useRead(RetentionTemplates, {});
  return (
    <Dialog title={text.addRule} trigger={<Button emphasis="primary">{text.addRule}</Button>}>
      {(close) => (
        <Loaded read={templates} lines={6}>
          {({ retentionTemplates }) => <RuleForm templates={retentionTemplates} onAdded={close} />}
        </Loaded>
      )}
    </Dialog>
  );
}

function RuleForm({ templates, onAdded }: { templates: readonly Template[]; onAdded: () => void }) {
  const [choice, setChoice] = useState(templates[0]?.name ?? OWN_QUERY);
  const [name, setName] = useState("");
  const [values, setValues] = useState<Readonly<Record<string, string>>>({});
  const [query, setQuery] = useState(EXAMPLE);
  const [allOwners, setAllOwners] = useState(false);
  const [graceDays, setGraceDays] = useState("");
  const graceProblem = findDaysProblem(graceDays);
  const template = templates.find((each) => each.name === choice);
  const parameters = (template?.parameters ?? []).map((parameter) => {
    const value = values[parameter.name] ?? String(parameter.default);
    return { ...parameter, value, problem: findProblem(parameter, value) };
  });
  const numbers = Object.fromEntries(parameters.map((each) => [each.name, Number(each.value)]));
  const rule = template ? { template: choice, ...numbers, allOwners } : { query, allOwners };
  const isComplete = template ? parameters.every(({ problem }) => !problem) : query.trim() !== "";
  const { read, current } = usePreview(isComplete ? rule : null);
  const write = useWrite(AddRetentionRule);
  const add = useMutation<unknown, ApiError, string>({
    mutationFn: async (previewedQuery) => {
      const properties = {
        name: name.trim() || template?.title,
        query: previewedQuery,
        all_owners: allOwners,
        erase_after_days: Number(graceDays) || undefined,
      };
      unwrap((await write.mutateAsync({ input: { kind: "RetentionRule", properties } })).rememberItem);
    },
    onSuccess: onAdded,
  });
  const choices = Object.fromEntries(templates.map((each) => [each.name, each.title]));
  return (
    <Form
      className={styles.form}
      onSubmit={(event) => {
        event.preventDefault();
        if (current && !graceProblem) add.mutate(current.query);
      }}
    >
      <div>
        <Select
          label={text.whatToForget}
          options={{ ...choices, [OWN_QUERY]: text.ownQuery }}
          value={choice}
          onChange={(value) => {
            setChoice(value);
            setValues({});
          }}
        />
        {template && <p className={styles.meta}>{template.description}</p>}
      </div>
      <div className={styles.fields}>
        {parameters.map((parameter) => (
          <TextField
            key={parameter.name}
            label={text.ruleParameters[parameter.name] ?? parameter.name}
            hint={parameter.description}
            inputMode="decimal"
            value={parameter.value}
            problem={parameter.problem}
            validationBehavior="aria"
            onChange={(value) => setValues({ ...values, [parameter.name]: value })}
          />
        ))}
        {!template && (
          <TextField
            label={text.query}
            hint={text.ruleQueryHint}
            value={query}
            onChange={setQuery}
            lines={4}
            isRequired
          />
        )}
      </div>
      <Checkbox isSelected={allOwners} onChange={setAllOwners}>
        {text.forAllOwners}
      </Checkbox>
      {isComplete && (
        <div className={styles.preview} aria-busy={!current && !read.error}>
          <Loaded read={read}>
            {({ retentionPreview }) => <Preview {...retentionPreview} isReady={Boolean(template)} />}
          </Loaded>
        </div>
      )}
      <div className={styles.fields}>
        <TextField
          label={text.name}
          placeholder={template?.title}
          value={name}
          onChange={setName}
          isRequired={!template}
        />
        <TextField
          label={text.eraseAfter}
          hint={text.eraseAfterHint}
          inputMode="numeric"
          value={graceDays}
          problem={graceProblem}
          validationBehavior="aria"
          onChange={setGraceDays}
        />
      </div>
      <DialogButtons error={add.error}>
        <Button
          type="submit"
          emphasis="primary"
          isPending={add.isPending}
          isDisabled={!current || Boolean(graceProblem)}
        >
          {text.addRule}
        </Button>
      </DialogButtons>
    </Form>
  );
}

function findProblem(
  { name, minimum, maximum }: Template["parameters"][number],
  value: string,
): string | undefined {
  const [number, isWhole] = [value.trim() ? Number(value) : NaN, name === "days"];
  const isValid = number >= minimum && number <= maximum && (!isWhole || Number.isInteger(number));
  return isValid ? undefined : text.numberRange(minimum, maximum, isWhole);
}

/** Read the preview of a rule once it stops changing. `current` is only set while the preview is that of this rule. */
function usePreview(rule: RetentionPreviewInput | null) {
  const key = JSON.stringify(rule);
  const [settledKey, setSettledKey] = useState(key);
  useEffect(() => {
    const timer = setTimeout(() => setSettledKey(key), PREVIEW_DELAY_MS);
    return () => clearTimeout(timer);
  }, [key]);
  const settled = JSON.parse(settledKey) as RetentionPreviewInput | null;
  const read = useRead(PreviewRetentionRule, { rule: settled ?? {} }, { isEnabled: settled !== null });
  const isCurrent = key === settledKey && !read.isPlaceholderData && !read.error;
  return { read, current: isCurrent ? read.data?.retentionPreview : undefined };
}

function Preview(preview: PreviewRetentionRuleQuery["retentionPreview"] & { isReady: boolean }) {
  const { query, itemCount, isCountExact, derivedCount, items, isReady } = preview;
  return (
    <>
      <p role="status">
        <strong>{text.wouldForget(itemCount, isCountExact)}</strong>{" "}
        {itemCount > 0 && text.derivedToo(derivedCount)}
      </p>
      {items.length > 0 && <ItemList items={items} />}
      {isReady && <code className={styles.meta}>{query}</code>}
    </>
  );
}
