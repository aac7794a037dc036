import { useState } from "react";
import { Form } from "react-aria-components";
import { Button } from "../../ui/Button";
import { Select, TextField } from "../../ui/Field";
import styles from "./import.module.css";
import { text } from "./text";
import type { ImportOptions, ImportProblem, OptionName } from "./upload";

interface QuestionsProps {
  problems: ImportProblem[];
  /** The answers so far. They can be changed, if the preview shows that one was wrong. */
  options: ImportOptions;
  onAnswer: (options: ImportOptions) => void;
}

/** A field for each option that a problem of the file asks for. The browser's time zone is offered, but not assumed. */
export function Questions({ problems, options, onAnswer }: QuestionsProps) {
  const [answers, setAnswers] = useState<ImportOptions>({
    timeZone: Intl.DateTimeFormat().resolvedOptions().timeZone,
    ...options,
  });
  const names = (Object.keys(text.options) as OptionName[]).filter(
    (name) => name in options || problems.some(({ option }) => option === name),
  );
  if (names.length === 0) return null;
  const answer = (name: OptionName) => (value: string) => setAnswers({ ...answers, [name]: value });
  return (
    <Form
      aria-label={text.questions}
      className={styles.questions}
      onSubmit={(event) => {
        event.preventDefault();
        const entries = names.map((name) => [name, answers[name]?.trim()] as const);
        onAnswer(Object.fromEntries(entries.filter(([, value]) => value)));
      }}
    >
      {names.map((name) =>
        name === "dateOrder" ? (
          <Select<string>
            key={name}
            label={text.options[name]}
            options={text.dateOrders}
            value={answers[name] || "none"}
            onChange={(order) => answer(name)(order === "none" ? "" : order)}
          />
        ) : (
          <TextField
            key={name}
            label={text.options[name]}
            hint={text.hints[name]}
            value={answers[name] ?? ""}
            onChange={answer(name)}
          />
        ),
      )}
      <Button type="submit">{text.apply}</Button>
    </Form>
  );
}
