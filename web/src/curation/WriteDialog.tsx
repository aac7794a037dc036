import { useState, type ReactNode } from "react";
import type { WriteInput } from "../api/operations";
import { Button, type Emphasis } from "../ui/Button";
import { TextField } from "../ui/Field";
import { Dialog, DialogButtons } from "../ui/Overlay";
import { DialogForm } from "./DialogForm";
import { OutdatedAnswers } from "./OutdatedAnswers";
import { text } from "./text";
import { useCurate } from "./useCurate";
import { WritePreview } from "./WritePreview";

interface WriteDialogProps {
  title: string;
  /** Label of the button that writes. */
  action: string;
  emphasis?: Emphasis;
  /** Notice after the change. */
  done: string;
  /** Return the writes with a reason; undefined while the form isn't complete. Several are written as one record. */
  writes: ((reason?: string) => WriteInput[]) | undefined;
  /** Show what the server would change. Not needed if the form shows it itself. */
  hasPreview?: boolean;
  onClose: () => void;
  children: ReactNode;
}

/** A dialog that changes memory: the form, what it will change, a reason, and the button. */
export function WriteDialog({
  title,
  action,
  emphasis = "primary",
  done,
  writes,
  hasPreview = true,
  onClose,
  children,
}: WriteDialogProps) {
  const [reason, setReason] = useState("");
  const curate = useCurate();
  const previewed = writes?.() ?? [];

  function submit() {
    const changes = writes?.(reason.trim() || undefined);
    if (changes)
      curate.mutate({ writes: changes, done, isAtomic: changes.length > 1 }, { onSuccess: onClose });
  }

  return (
    <Dialog title={title} isOpen onOpenChange={onClose}>
      <DialogForm onSubmit={submit}>
        {children}
        {hasPreview && previewed.length === 1 && previewed[0] && <WritePreview write={previewed[0]} />}
        {previewed[0] && <OutdatedAnswers write={previewed[0]} />}
        <TextField label={text.reason} hint={text.reasonHint} value={reason} onChange={setReason} />
        <DialogButtons error={curate.error}>
          <Button type="submit" emphasis={emphasis} isDisabled={!writes} isPending={curate.isPending}>
            {action}
          </Button>
          <Button onPress={onClose}>{text.cancel}</Button>
        </DialogButtons>
      </DialogForm>
    </Dialog>
  );
}
