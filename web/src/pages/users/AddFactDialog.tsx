import { useState } from "react";
import type { WriteInput } from "../../api/operations";
import { WriteDialog } from "../../curation/WriteDialog";
import { Select, TextField } from "../../ui/Field";
import { text } from "./text";

type Predicate = keyof typeof text.predicates;

interface AddFactDialogProps {
  user: string;
  /** ID of the entity that stands for the user; undefined if there is none yet. */
  entity?: string;
  onClose: () => void;
}

/** The name of the entity for a user whose own name is unknown. */
const UNNAMED = "the user";

/** Add a fact about a user that their messages lack, or in which it wasn't recognized. */
export function AddFactDialog({ user, entity, onClose }: AddFactDialogProps) {
  const [predicate, setPredicate] = useState<Predicate>("lives_in");
  const [value, setValue] = useState("");
  const object = value.trim();
  const subject = entity ? { id: entity } : { key: UNNAMED, owner: user };
  const toWrites = (reason?: string): WriteInput[] => [
    ...(entity ? [] : [{ rememberEntity: { name: UNNAMED, category: "person", owner: user, reason } }]),
    { rememberFact: { subject, predicate, object, owner: user, reason } },
  ];
  return (
    <WriteDialog
      title={text.addFactTitle(user)}
      action={text.add}
      done={text.added}
      writes={object ? toWrites : undefined}
      onClose={onClose}
    >
      <Select label={text.predicate} options={text.predicates} value={predicate} onChange={setPredicate} />
      <TextField label={text.object} autoFocus value={value} onChange={setValue} />
    </WriteDialog>
  );
}
