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

/** The simulator has not started, has ended without a verdict, or has refused a command. */
export class SeawallError extends Error {}

/** The traffic has findings over the limits, or proves nothing. The message is the verdict. */
export class VerdictError extends Error {}

/** Starts a deployment. Under `seawall-sim test` it attaches to that command's, whose options and verdict count instead. */
export function start(options?: Options): Promise<Deployment>;

/** Runs `body` between `start` and `finish`. If `body` throws, its error is kept, and a failing verdict is printed. */
export function withSeawall<T>(options: Options, body: (seawall: Deployment) => T | Promise<T>): Promise<T>;
