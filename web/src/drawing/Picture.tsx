import { useEffect, useEffectEvent, useId, useMemo, useRef, useState } from "react";
import type { KeyboardEvent, PointerEvent, ReactNode } from "react";
import { fit, type Size } from "./bodies";
import { findNearest, isArrow } from "./directions";
import styles from "./drawing.module.css";
import { useLabels } from "./useLabels";
import { layOut, LETTER_WIDTH, type Places } from "./layout";
import { PictureControls } from "./PictureControls";
import {
  LINE_HEIGHT,
  routeArrow,
  toShape,
  type PictureNode,
  type PictureRelation,
  type Point,
  type Shape,
} from "./shapes";
import { text } from "./text";

interface PictureProps {
  label: string;
  graph: { nodes: readonly PictureNode[]; relations: readonly PictureRelation[] };
  /** ID of a node or a relation. */
  selected?: string;
  /** IDs of the nodes that stand out, such as those of a path. If there are none, all are shown alike. */
  marked?: ReadonlySet<string>;
  /** Without it, the picture is only to look at. */
  onSelect?: (id: string | undefined) => void;
  /** Called in place of `onSelect` by the arrow keys and Escape. */
  onMove?: (id: string | undefined) => void;
  /** Called by a double click and by Enter. */
  onOpen?: (id: string) => void;
  /** Whether the arrow keys lead only to nodes. */
  skipsRelations?: boolean;
  /** What the keys do. */
  keys?: string;
  /** Controls on top of the picture. */
  children?: ReactNode;
}

/** A few nodes aren't blown up to fill the picture. */
const MAX_FITTED_SCALE = 1.2;
const [MIN_SCALE, MAX_SCALE, ZOOM_STEP] = [0.05, 4, 1.3];
/** Pixels that the pointer may move during a click. */
const CLICK_REACH = 4;
/** Pixels that are kept free for the buttons below the graph, and for controls above it. */
const [CONTROLS_HEIGHT, TOP_HEIGHT] = [24, 36];

/** A small graph with captions in its nodes and names on its arrows. Nodes stay where they are when others are added. */
export function Picture({
  label,
  graph,
  selected,
  marked,
  onSelect,
  onMove = onSelect,
  onOpen,
  skipsRelations,
  keys = text.keys,
  children,
}: PictureProps) {
  const keysId = useId();
  const svg = useRef<SVGSVGElement>(null);
  const drag = useRef<{ id?: string; start: Point; origin: Point; hasMoved?: boolean }>(undefined);
  const [size, setSize] = useState<Size>();
  const [layout, setLayout] = useState<{ shapes?: Shape[]; places: Places }>({ places: new Map() });
  const [ownCamera, setCamera] = useState<Point & { scale: number }>();
  const { colorOf } = useLabels();
  const shapes = useMemo(() => graph.nodes.map(toShape), [graph]);
  const top = children ? TOP_HEIGHT : 0;
  const bottom = onSelect ? CONTROLS_HEIGHT : 0;
  const space = size && { ...size, height: size.height - top - bottom };
  if (space && layout.shapes !== shapes) {
    setLayout({ shapes, places: layOut(shapes, graph.relations, space, layout.places) });
    if (shapes.length !== layout.shapes?.length) setCamera(undefined);
  }
  const { nodes, arrows } = useMemo(
    () => arrange(shapes, graph.relations, layout.places),
    [shapes, graph, layout],
  );
  const names = arrows.map(({ id, kind, name }) => ({
    id,
    ...name,
    width: name.angle ? 0 : kind.length * LETTER_WIDTH,
    height: LINE_HEIGHT,
  }));
  const fitted = space && nodes.length ? fit([...nodes, ...names], space) : undefined;
  const scale = Math.max(Math.min(fitted?.scale ?? 1, MAX_FITTED_SCALE), MIN_SCALE);
  const camera = ownCamera ?? { x: fitted?.x ?? 0, y: (fitted?.y ?? 0) + (bottom - top) / 2 / scale, scale };
  const [width, height] = [(size?.width ?? 0) / camera.scale, (size?.height ?? 0) / camera.scale];

  /** Zoom around a point, given in pixels from the middle. */
  function zoom(factor: number, { x, y }: Point = { x: 0, y: 0 }) {
    const scale = Math.min(Math.max(camera.scale * factor, MIN_SCALE), MAX_SCALE);
    const shift = 1 / camera.scale - 1 / scale;
    setCamera({ x: camera.x + x * shift, y: camera.y + y * shift, scale });
  }

  const handleWheel = useEffectEvent((event: WheelEvent, box: DOMRect) => {
    if (!onSelect) return;
    event.preventDefault();
    const point = { x: event.clientX - box.x - box.width / 2, y: event.clientY - box.y - box.height / 2 };
    zoom(ZOOM_STEP ** (-event.deltaY / 120), point);
  });
  useEffect(() => {
    const element = svg.current;
    if (!element) return;
    const observer = new ResizeObserver(() =>
      setSize({ width: element.clientWidth, height: element.clientHeight }),
    );
    observer.observe(element);
    // React's own listener is passive, so the page would scroll too.
    element.onwheel = (event) => handleWheel(event, element.getBoundingClientRect());
    return () => observer.disconnect();
  }, []);

  function startDrag({ target, button, pointerId, clientX, clientY }: PointerEvent) {
    if (button !== 0) return;
    const id = (target as Element).closest<SVGElement>("[data-id]")?.dataset.id;
    (target as Element).setPointerCapture(pointerId);
    drag.current = { id, start: { x: clientX, y: clientY }, origin: layout.places.get(id ?? "") ?? camera };
  }

  function continueDrag({ clientX, clientY }: PointerEvent) {
    if (!drag.current) return;
    const { id = "", start, origin } = drag.current;
    drag.current.hasMoved ||= Math.hypot(clientX - start.x, clientY - start.y) > CLICK_REACH;
    if (!drag.current.hasMoved) return;
    const isNode = layout.places.has(id);
    const factor = (isNode ? 1 : -1) / camera.scale;
    const place = { x: origin.x + factor * (clientX - start.x), y: origin.y + factor * (clientY - start.y) };
    if (isNode) setLayout({ shapes, places: new Map(layout.places).set(id, place) });
    setCamera(isNode ? camera : { ...camera, ...place });
  }

  function endDrag({ type }: PointerEvent) {
    if (type === "pointerup" && drag.current && !drag.current.hasMoved) onSelect?.(drag.current.id);
    drag.current = undefined;
  }

  function handleKey(event: KeyboardEvent) {
    const { key } = event;
    if (event.ctrlKey || event.metaKey || event.altKey) return;
    if (isArrow(key)) {
      const places = [...nodes, ...(skipsRelations ? [] : names)].map(({ id, x, y }) => ({ id, x, y: -y }));
      const current = places.find(({ id }) => id === selected);
      const next = current ? (findNearest(places, current, key) ?? current) : places[0];
      onMove?.(next?.id);
      if (next && (Math.abs(next.x - camera.x) > width / 2 || Math.abs(next.y + camera.y) > height / 2))
        setCamera({ ...camera, x: next.x, y: -next.y });
    } else if (key === "Enter" && selected) onOpen?.(selected);
    else if (key === "Escape" && selected) onMove?.(undefined);
    else if (["+", "=", "-"].includes(key)) zoom(key === "-" ? 1 / ZOOM_STEP : ZOOM_STEP);
    else return;
    event.preventDefault();
  }

  const controls = onSelect && {
    role: "application",
    tabIndex: 0,
    "aria-describedby": keysId,
    onKeyDown: handleKey,
    onPointerDown: startDrag,
    onPointerMove: continueDrag,
    onPointerUp: endDrag,
    onPointerCancel: endDrag,
  };
  const isFaded = (nodeId: string) => Boolean(marked?.size) && !marked?.has(nodeId);
  const part = (id: string, name: string, nodeIds: string[]) => ({
    role: "img",
    "aria-label": name,
    "data-id": id,
    "data-selected": id === selected ? "" : undefined,
    "data-faded": nodeIds.some(isFaded) ? "" : undefined,
    onDoubleClick: () => onOpen?.(id),
  });
  return (
    <div className={styles.frame}>
      <svg
        ref={svg}
        role="group"
        aria-label={label}
        viewBox={[camera.x - width / 2, camera.y - height / 2, width, height].join(" ")}
        {...controls}
      >
        {arrows.map(({ id, kind, source, target, isLine, path, tip, name }) => (
          <g key={id} className={styles.arrow} {...part(id, kind, [source, target])}>
            <path d={path} className={styles.reach} />
            <path d={path} className={isLine ? styles.line : undefined} />
            {!isLine && (
              <>
                <polygon points="1,0 -8,-4 -8,4" transform={transform(tip)} />
                <text transform={transform(name)} y={-6}>
                  {kind}
                </text>
              </>
            )}
          </g>
        ))}
        {nodes.map(({ id, label, caption, color, lines, fontSize, isCard, width, height, ...place }) => (
          <g
            key={id}
            className={styles.node}
            style={{ color: color ?? colorOf(label) }}
            transform={transform(place)}
            {...part(id, `${label} ${caption}`, [id])}
          >
            <title>{`${label}: ${caption}`}</title>
            <rect x={-width / 2} y={-height / 2} width={width} height={height} rx={isCard ? 12 : width / 2} />
            {lines.map((line, index) => (
              <text key={index} fontSize={fontSize} y={(index - (lines.length - 1) / 2) * LINE_HEIGHT}>
                {line}
              </text>
            ))}
          </g>
        ))}
      </svg>
      {onSelect && (
        <PictureControls
          keys={{ id: keysId, text: keys }}
          onZoomIn={() => zoom(ZOOM_STEP)}
          onZoomOut={() => zoom(1 / ZOOM_STEP)}
          onFit={() => setCamera(undefined)}
        />
      )}
      {children}
    </div>
  );
}

const transform = ({ x, y, angle = 0 }: Point & { angle?: number }) =>
  `translate(${String(x)} ${String(y)}) rotate(${String(angle)})`;

/** Return the nodes that have a place, and the arrows between them. */
function arrange(shapes: readonly Shape[], relations: readonly PictureRelation[], places: Places) {
  const nodes = shapes.flatMap((shape) => {
    const place = places.get(shape.id);
    return place ? [{ ...shape, ...place }] : [];
  });
  const byId = new Map(nodes.map((node) => [node.id, node]));
  const bundles = new Map<string, PictureRelation[]>();
  for (const relation of relations) {
    const ends = [relation.source, relation.target].sort().join(" ");
    bundles.set(ends, [...(bundles.get(ends) ?? []), relation]);
  }
  const arrows = [...bundles.values()].flatMap((bundle) =>
    bundle.flatMap((relation, index) => {
      const [source, target] = [byId.get(relation.source), byId.get(relation.target)];
      return source && target ? [{ ...relation, ...routeArrow(source, target, index, bundle.length) }] : [];
    }),
  );
  return { nodes, arrows };
}
