import { X } from "lucide-react";
import type { ReactElement, ReactNode } from "react";
import {
  Button,
  Dialog as AriaDialog,
  DialogTrigger,
  Heading,
  Modal,
  ModalOverlay,
  Popover as AriaPopover,
  Tooltip as AriaTooltip,
  TooltipTrigger,
} from "react-aria-components";
import type { ApiError } from "../api/errors";
import styles from "./controls.module.css";
import { ErrorPanel } from "./States";

interface DialogProps {
  title: string;
  /** The button that opens the dialog. Without it, `isOpen` does. */
  trigger?: ReactElement;
  isOpen?: boolean;
  onOpenChange?: (isOpen: boolean) => void;
  children: ReactNode | ((close: () => void) => ReactNode);
}

/** A dialog above the page. */
export function Dialog({ title, trigger, isOpen, onOpenChange, children }: DialogProps) {
  const overlay = (
    <ModalOverlay className={styles.overlay} isDismissable {...(!trigger && { isOpen, onOpenChange })}>
      <Modal className={styles.modal}>
        <AriaDialog className={styles.dialog}>
          {({ close }) => (
            <>
              <header className={styles.dialogHeader}>
                <Heading slot="title">{title}</Heading>
                <Button slot="close" aria-label="Close" className={`${styles.button} ${styles.quiet}`}>
                  <X size={16} aria-hidden />
                </Button>
              </header>
              {typeof children === "function" ? children(close) : children}
            </>
          )}
        </AriaDialog>
      </Modal>
    </ModalOverlay>
  );
  if (!trigger) return overlay;
  return (
    <DialogTrigger isOpen={isOpen} onOpenChange={onOpenChange}>
      {trigger}
      {overlay}
    </DialogTrigger>
  );
}

/** A small panel next to the button that opens it. */
export function Popover({
  trigger,
  label,
  children,
}: {
  trigger: ReactElement;
  label: string;
  children: ReactNode | ((close: () => void) => ReactNode);
}) {
  return (
    <DialogTrigger>
      {trigger}
      <AriaPopover className={styles.popover}>
        <AriaDialog aria-label={label} className={styles.popoverContent}>
          {({ close }) => (typeof children === "function" ? children(close) : children)}
        </AriaDialog>
      </AriaPopover>
    </DialogTrigger>
  );
}

/** A short text that appears when the button is pointed at or focused. */
export function Tooltip({ text, children }: { text: string; children: ReactElement }) {
  return (
    <TooltipTrigger delay={400}>
      {children}
      <AriaTooltip className={styles.tooltip} offset={6}>
        {text}
      </AriaTooltip>
    </TooltipTrigger>
  );
}

/** The last row of a dialog, with the error of its action. It stays in view while the rest scrolls. */
export function DialogButtons({ error, children }: { error?: ApiError | null; children: ReactNode }) {
  return (
    <div className={styles.dialogButtons}>
      {error && <ErrorPanel error={error} />}
      {children}
    </div>
  );
}
