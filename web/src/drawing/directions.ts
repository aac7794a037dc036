/** Where an item is in the picture. `y` grows upwards. */
export interface Place {
  id: string;
  x: number;
  y: number;
}

const DIRECTIONS: Readonly<Record<string, readonly [number, number]>> = {
  ArrowRight: [1, 0],
  ArrowLeft: [-1, 0],
  ArrowUp: [0, 1],
  ArrowDown: [0, -1],
};

export const isArrow = (key: string) => key in DIRECTIONS;

/** Return the nearest place in the direction of an arrow key, and less than 45° beside it; undefined if none is there. */
export function findNearest(places: readonly Place[], from: Place, arrow: string): Place | undefined {
  const [right, up] = DIRECTIONS[arrow] ?? [0, 0];
  let nearest: Place | undefined;
  let shortest = Infinity;
  for (const place of places) {
    const [x, y] = [place.x - from.x, place.y - from.y];
    const ahead = x * right + y * up;
    const aside = Math.abs(x * up) + Math.abs(y * right);
    const distance = Math.hypot(x, y);
    if (ahead <= aside || distance >= shortest) continue;
    nearest = place;
    shortest = distance;
  }
  return nearest;
}
