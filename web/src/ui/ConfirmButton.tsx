import { useMutation } from "@tanstack/react-query";
import { useState, type ReactNode } from "react";
import type { ApiError } from "../api/errors";
import { Button } from "./Button";
import { Dialog, DialogButtons } from "./Overlay";

interface ConfirmButtonProps {
  /** Text of the button, and of the one that confirms. */
  label: string;
  /** The question that the dialog asks. */
  title: string;
  isDangerous?: boolean;
  isDisabled?: boolean;
  /** Throws an `ApiError` if the action is refused; the dialog then stays open. */
  onConfirm: () => Promise<unknown>;
  /** What the action does, and its options. */
  children: ReactNode;
}

/** A button whose action must be confirmed in a dialog. */
export function ConfirmButton({
  label,
  title,
  isDangerous,
  isDisabled,
  onConfirm,
  children,
}: ConfirmButtonProps) {
  const [isOpen, setOpen] = useState(false);
  const action = useMutation<unknown, ApiError>({ mutationFn: onConfirm, onSuccess: () => setOpen(false) });
  return (
    <Dialog
      title={title}
      isOpen={isOpen}
      onOpenChange={setOpen}
      trigger={<Button emphasis="quiet">{label}</Button>}
    >
      {(close) => (
        <>
          {children}
          <DialogButtons error={action.error}>
            <Button onPress={close}>Cancel</Button>
            <Button
              emphasis={isDangerous ? "danger" : "primary"}
              isDisabled={isDisabled}
              isPending={action.isPending}
              onPress={() => action.mutate()}
            >
              {label}
            </Button>
          </DialogButtons>
        </>
      )}
    </Dialog>
  );
}
