import { Maximize, Minus, Plus } from "lucide-react";
import { Button } from "../ui/Button";
import styles from "./drawing.module.css";
import { text } from "./text";

interface PictureControlsProps {
  /** What the keys do, and the ID by which the picture refers to that. */
  keys: { id: string; text: string };
  onZoomIn: () => void;
  onZoomOut: () => void;
  onFit: () => void;
}

/** What follows a picture in its frame: a hint while it has the keyboard's focus, and the buttons that zoom it. */
export function PictureControls({ keys, onZoomIn, onZoomOut, onFit }: PictureControlsProps) {
  return (
    <>
      <p id={keys.id} className={styles.keys}>
        {keys.text}
      </p>
      <div className={styles.zoom}>
        <Button aria-label={text.zoomIn} onPress={onZoomIn}>
          <Plus size={14} aria-hidden />
        </Button>
        <Button aria-label={text.zoomOut} onPress={onZoomOut}>
          <Minus size={14} aria-hidden />
        </Button>
        <Button aria-label={text.fit} onPress={onFit}>
          <Maximize size={14} aria-hidden />
        </Button>
      </div>
    </>
  );
}
