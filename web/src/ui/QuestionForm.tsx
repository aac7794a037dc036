import { useState } from "react";
import { Button } from "./Button";
import styles from "./controls.module.css";
import { TextField } from "./Field";

interface QuestionFormProps {
  id?: string;
  label: string;
  /** Label of the button. */
  action: string;
  /** The question whose result is shown. */
  question: string;
  onSubmit: (question: string) => void;
}

/** A field for a question, with the button that asks it. */
export function QuestionForm({ id, label, action, question, onSubmit }: QuestionFormProps) {
  const [draft, setDraft] = useState({ question, value: question });
  // The browser's history also changes the question.
  if (draft.question !== question) setDraft({ question, value: question });
  return (
    <form
      className={styles.question}
      onSubmit={(event) => {
        event.preventDefault();
        onSubmit(draft.value);
      }}
    >
      <TextField
        id={id}
        label={label}
        autoComplete="off"
        value={draft.value}
        onChange={(value) => setDraft({ question, value })}
      />
      <Button type="submit" emphasis="primary">
        {action}
      </Button>
    </form>
  );
}
