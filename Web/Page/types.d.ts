// The answers that several views use. /v1/openapi.json describes all of them.

interface Cluster {
  verdict: { level: "good" | "warning" | "failure"; text: string };
  time: string;
  groups: number;
  keys?: number;
  bytes?: number;
  nodes: ClusterNode[];
  hasFaults: boolean;
  backup: { scheduled: boolean; time?: string; bytes?: number; place?: string; failure?: string };
}

interface ClusterNode {
  name: string;
  state: string;
  replicas: number;
  leaders: number;
  memoryBytes: number;
  bytes?: number;
  zone?: string;
  silo?: string;
  problem?: string;
  health?: {
    version: string;
    diskFreeBytes?: number;
    memoryLimitBytes?: number;
    memoryRoomBytes?: number;
    certificateEnd?: string;
    notice?: string;
  };
}

interface Group {
  id: string;
  term: number;
  commit: number;
  leader?: string;
  bytes?: number;
  keys?: number;
  operationsPerSecond?: number;
  operation?: string;
  replicas: { node: string; role: string; lag?: number; reason?: string }[];
}

interface Load {
  perSecond: number;
  p50Milliseconds?: number;
  p99Milliseconds?: number;
  keys: { perSecond: number }[];
}

interface Slice {
  start: number;
  reads: Load;
  writes: Load;
}

interface GroupEvent {
  time: number;
  kind: string;
  group: string;
  text: string;
}

interface Activity {
  time: number;
  sliceMilliseconds: number;
  /** Sixty, the oldest first. A slice without requests is missing. */
  slices: (Slice | undefined)[];
  events: GroupEvent[];
  missing: string[];
}

interface StateName {
  name: string;
  provider: string;
  service: string;
  bytes?: number;
}

/** The parameters after the view's name in the page's address. */
type Place = Record<string, string | undefined>;
