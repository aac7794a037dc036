export const text = {
  keys: "Arrows: next node or relation · Enter: expand · + and −: zoom",
  zoomIn: "Zoom in",
  zoomOut: "Zoom out",
  fit: "Show everything",
  counted: (name: string, count: number) => `${name} (${count.toLocaleString()})`,
  noLabel: "no label",
} as const;
