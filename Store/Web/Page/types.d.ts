// The answers that several views use. /v1/openapi.json describes all of them.

interface Cluster {
  name?: string;
  verdict: { level: "good" | "warning" | "failure"; text: string };
  time: string;
  groups: number;
  keys?: number;
  bytes?: number;
  nodes: ClusterNode[];
  hasFaults: boolean;
  events?: GroupEvent[];
  backup: {
    scheduled: boolean;
    time?: string;
    bytes?: number;
    place?: string;
    failure?: string;
    continuous?: { first?: string; everyCutFrom?: string; atRiskSeconds?: number; bytes?: number; warning?: string };
  };
  standby?: { state: string; follows?: string; moment?: string; behindSeconds?: number; problem?: string };
  retired?: string;
  caller: Caller;
}

interface Caller {
  mayWrite: boolean;
  mayAdminister: boolean;
  maySignOut: boolean;
  name?: string;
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
  whyNoDrain?: string;
  isolated?: boolean;
  operationsPerSecond?: number;
  health?: {
    version: string;
    diskFreeBytes?: number;
    memoryLimitBytes?: number;
    memoryRoomBytes?: number;
    certificateEnd?: string;
    isEncrypted?: boolean;
    notice?: string;
    whyOverloaded?: string;
    whySlow?: string;
    work?: { what: string; share: number; left?: string }[];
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
  keys: { perSecond: number; digest?: number }[];
}

interface Slice {
  start: number;
  reads: Load;
  writes: Load;
  conflicts: Load;
  nodes: { node: string; perSecond: number; p99Milliseconds?: number }[];
}

interface HotKeys {
  rows: { readsPerSecond: number; writesPerSecond: number; conflictsPerSecond: number; cut?: boolean }[];
  conflictsPerSecond: number;
  missing: string[];
}

interface UsagePart {
  name: string;
  bytes: number;
}

interface Usage {
  time: string;
  bytes: number;
  prefixes: { keys: number; bytes: number }[];
  otherKeys: number;
  otherBytes: number;
  unreadBytes: number;
  data: UsagePart[];
  nodes: { node: string; bytes: number; parts: UsagePart[] }[];
  missing: string[];
}

interface GroupEvent {
  time: number;
  kind: string;
  /** Missing for the event of a silo. */
  group?: string;
  node?: string;
  text: string;
}

interface Activity {
  time: number;
  sliceMilliseconds: number;
  /** When the first slice begins. */
  start: number;
  /** Sixty, the oldest first. A slice without requests is missing. */
  slices: (Slice | undefined)[];
  /** How many of them all silos have reported. The load of the later ones is unknown. */
  complete: number;
  events: GroupEvent[];
  missing: string[];
}

interface StateName {
  name: string;
  provider: string;
  service: string;
  keyKind?: string;
  appKey?: string;
  bytes?: number;
  json?: string;
}

interface Census {
  rows: { kind: StateName; count: number; estimated: boolean }[];
  hasOldKeys: boolean;
}

interface SlowRequest {
  time: string;
  milliseconds: number;
  operation: string;
  silo: string;
  state: StateName;
}

interface StateIndex {
  name: string;
  class: string;
  service: string;
  unique: boolean;
  stage: string;
  visited: number;
  problems: string[];
  kinds: StateName[];
}

interface DeadCall {
  service: string;
  id: string;
  time: string;
  method: string;
  sender: string;
  target: string;
  reason: string;
}

interface DeadLetter {
  service: string;
  provider: string;
  queue: number;
  id: string;
  time: string;
  stream: string;
  subscriber: string;
  reason: string;
}

/** The parameters after the view's name in the page's address. */
type Place = Record<string, string | undefined>;
