/** Types of the messages that `watchTraffic` sends every second. The OpenAPI document does not describe stream contents. */

import type { DiskCache, Figures } from "./generated/schemas.js";

/** Traffic of all edges during one second. */
export interface LiveTraffic {
  at?: string | null;
  total: Figures;
  nodes: LiveNode[];
}

/** Traffic and resource usage of one edge. */
export interface LiveNode {
  node: string;
  region: string;
  figures: Figures;
  load: NodeLoad;
  /** Status of the edge's disk cache. Null if the edge has none. */
  diskCache?: DiskCache | null;
}

/** Resource usage of an edge. */
export interface NodeLoad {
  /** CPU usage of the edge, in thousandths of all cores. */
  cpu: number;
  memoryBytes: number;
  memoryLimitBytes: number;
  diskBytes: number;
  diskFreeBytes: number;
  /** Bytes in the cache. `cacheLimitBytes` is its capacity. */
  cacheBytes: number;
  cacheLimitBytes: number;
  connections: number;
  /** Seconds since the edge started. */
  uptimeS: number;
}
