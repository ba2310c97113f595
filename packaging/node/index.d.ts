export type OptionValue = string | number | boolean | undefined | readonly (string | number)[];
export type Limit = number | "any";

/** The options of `seawall-sim test`: `maxLost: 3` is `--max-lost 3`, and an array repeats a flag. */
export interface Options {
  topology?: "sentinel" | "single" | "replicated" | "cluster" | "group" | "strong-cluster" | "one-address";
  likeRedis?: boolean;
  fault?: string | readonly string[];
  /** Patterns of the keys whose writes may be lost, or may run twice. */
  mayLose?: string | readonly string[];
  mayRepeat?: string | readonly string[];
  /** In seconds. */
  maxRecovery?: number;
  maxLost?: Limit;
  maxDuplicates?: Limit;
  maxSecondHolders?: Limit;
  maxStuck?: Limit;
  maxSuspicions?: Limit;
  [option: string]: OptionValue;
}

export interface Address {
  host: string;
  port: number;
}

export interface Deployment {
  /** The variables that `seawall-sim test` gives to a program. */
  readonly env: Record<string, string>;
  /** Leads each new connection to the present primary. */
  readonly url: string;
  readonly nodes: Address[];
  /** Empty unless the topology is `sentinel` or `group`. */
  readonly sentinels: Address[];
  readonly primaryName: string;
  /** Whether the deployment belongs to a `seawall-sim test` that runs this process. */
  readonly isAttached: boolean;
  /** Injects a fault, such as `kill primary for 2`, or arms one, such as `lose-reply on LPUSH #1`. Returns its description. */
  fault(text: string): Promise<string>;
  /** Ends all faults, and resolves when the deployment is healthy. */
  heal(): Promise<void>;
  /** Advances the simulated time. */
  jump(seconds: number): Promise<void>;
  /** Puts this process's new connections on a side of partitions. A number is that of a server. */
  side(side: number | "primary" | "other" | "outside"): Promise<void>;
  /** A line for each server, each sentinel and each fault in force. */
  status(): Promise<string[]>;
  /**
   * Ends the deployment, and returns its verdict or rejects with a VerdictError. A second call does nothing.
   * An attached deployment goes on. If this test has left faults in it, it is healed for the next one.
   */
  finish(): Promise<string>;
}

/** A server or the simulator has not started, has ended too early, or has refused a command. */
export class SeawallError extends Error {}

/** The traffic has findings over the limits, or proves nothing. The message is the verdict. */
export class VerdictError extends Error {}

/** Starts a deployment. Under `seawall-sim test` it attaches to that command's, whose options and verdict count instead. */
export function start(options?: Options): Promise<Deployment>;

/** Runs `body` between `start` and `finish`. If `body` throws, its error is kept, and a failing verdict is printed. */
export function withSeawall<T>(options: Options, body: (seawall: Deployment) => T | Promise<T>): Promise<T>;

export interface ServerOptions {
  /** `single` by default. */
  topology?: "single" | "sentinel" | "cluster" | "group";
  /** Lines of redis.conf, such as `maxmemory 10mb`. */
  config?: string | readonly string[];
}

/** Empty real servers. Under `seawall-sim test` it is that command's deployment, whose options count instead. */
export interface Server {
  /** The address of the primary, or of one node of a cluster. */
  readonly url: string;
  readonly host: string;
  readonly port: number;
  readonly nodes: Address[];
  /** Empty unless the topology is `sentinel` or `group`. */
  readonly sentinels: Address[];
  readonly primaryName: string;
  /** REDIS_URL and the other addresses, as variables for a child process. */
  readonly env: Record<string, string>;
  /** Whether it is the deployment of a `seawall-sim test` that runs this process. */
  readonly isAttached: boolean;
  /** Moves the servers' clock forward. TTLs, timeouts of blocked reads and idle times follow, but not JavaScript's timers. */
  advance(seconds: number): Promise<void>;
  /** Makes it as new. Idle connections stay open, unless a change such as CONFIG SET makes a restart necessary. */
  reset(): Promise<void>;
  /** Replaces the servers by new, empty ones, on the same ports if those are still free. */
  restart(): Promise<void>;
  /** Under `seawall-sim test`, lets another worker have the deployment until the next `reset`. Otherwise it does nothing. */
  release(): Promise<void>;
  /** Ends the servers, and removes their files. A second call does nothing. */
  stop(): Promise<void>;
}

export type Hook = (body: () => Promise<void>) => unknown;

/** The hooks of Jest or Vitest, or those of node:test. */
export type Hooks = { beforeEach: Hook; afterAll: Hook } | { beforeEach: Hook; after: Hook };

/**
 * Gives each test of this file, or of this `describe`, an empty server. When it returns, the server is ready, and
 * `process.env` has its variables. A worker keeps one server for each set of options, which ends with the worker.
 */
export function useServer(hooks: Hooks, options?: ServerOptions): Server;

/** Starts a server, and returns when it is ready. It ends with `stop` or with this process. `process.env` is not changed. */
export function startServer(options?: ServerOptions): Server;
