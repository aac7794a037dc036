import type Sigma from "sigma";
import { findNearest, isArrow, type Place } from "../../drawing/directions";

/** Share of the picture along its edges in which a selected item is moved to the middle. */
const MARGIN = 0.08;

interface KeyActions {
  selected: string | undefined;
  /** Select an item, or none. */
  onMove: (id: string | undefined) => void;
  onOpen: (id: string) => void;
}

/** Handle a key that was pressed on the picture, and return whether it has a meaning there. Arrows lead to the nearest
 * connected item in their direction; if there is none, to the nearest one. */
export function handleCanvasKey(
  key: string,
  sigma: Sigma,
  { selected, onMove, onOpen }: KeyActions,
): boolean {
  const graph = sigma.getGraph();
  const current = selected !== undefined && graph.hasNode(selected) ? selected : undefined;
  if (isArrow(key)) {
    const next = current ? findNext(sigma, current, key) : mostConnected(sigma);
    if (!next) return true;
    onMove(next);
    keepInView(sigma, next);
  } else if (key === "Enter" && current) onOpen(current);
  else if (key === "Escape" && current) onMove(undefined);
  else if (key === "+" || key === "=") void sigma.getCamera().zoomIn();
  else if (key === "-") void sigma.getCamera().zoomOut();
  else return false;
  return true;
}

function findNext(sigma: Sigma, current: string, arrow: string): string | undefined {
  const graph = sigma.getGraph();
  const toPlace = (id: string): Place => {
    const { x, y } = graph.getNodeAttributes(id);
    return { id, x: Number(x), y: Number(y) };
  };
  const from = toPlace(current);
  const next =
    findNearest(graph.neighbors(current).map(toPlace), from, arrow) ??
    findNearest(graph.nodes().map(toPlace), from, arrow);
  return next?.id;
}

function mostConnected(sigma: Sigma): string | undefined {
  const graph = sigma.getGraph();
  return graph
    .nodes()
    .reduce<string | undefined>(
      (best, id) => (best === undefined || graph.degree(id) > graph.degree(best) ? id : best),
      undefined,
    );
}

/** Move the camera to an item that is outside of the picture, or at its edge. */
function keepInView(sigma: Sigma, id: string): void {
  const place = sigma.getNodeDisplayData(id);
  if (!place) return;
  const { width, height } = sigma.getDimensions();
  const { x, y } = sigma.framedGraphToViewport(place);
  const isInside = (value: number, size: number) => value > MARGIN * size && value < (1 - MARGIN) * size;
  if (isInside(x, width) && isInside(y, height)) return;
  void sigma.getCamera().animate({ x: place.x, y: place.y }, { duration: 120 });
}
