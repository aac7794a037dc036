import { useState } from "react";
import { Button } from "../../ui/Button";
import { CodeText } from "../../ui/CodeText";
import { Dialog, DialogButtons } from "../../ui/Overlay";
import styles from "./operate.module.css";
import { text } from "./text";

interface SecretDialogProps {
  secret: string | undefined;
  /** What the dialog says about the secret. By default, that it is an API key. */
  texts?: { secretTitle: string; secretText: string; secret: string };
  onClose: () => void;
}

/** Show a new API key or the link of an invitation, once. */
export function SecretDialog({ secret, texts = text, onClose }: SecretDialogProps) {
  const [isCopied, setCopied] = useState(false);
  function close() {
    setCopied(false);
    onClose();
  }
  return (
    <Dialog
      title={texts.secretTitle}
      isOpen={secret !== undefined}
      onOpenChange={(isOpen) => !isOpen && close()}
    >
      <p>
        <CodeText>{texts.secretText}</CodeText>
      </p>
      <pre className={styles.secret} aria-label={texts.secret}>
        {secret}
      </pre>
      <DialogButtons>
        {/* Browsers offer the clipboard only to pages that were loaded with TLS, or from this machine. */}
        {secret && window.isSecureContext && (
          <Button
            emphasis="primary"
            onPress={() => void navigator.clipboard.writeText(secret).then(() => setCopied(true))}
          >
            {isCopied ? text.copied : text.copy}
          </Button>
        )}
        <Button onPress={close}>{text.close}</Button>
      </DialogButtons>
    </Dialog>
  );
}
