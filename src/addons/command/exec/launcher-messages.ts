/** What the run tells a launcher. The environment comes first. */
export type ToLauncher =
  | { readonly type: 'environment'; readonly env: NodeJS.ProcessEnv }
  | {
      readonly type: 'run';
      readonly id: number;
      readonly argv: readonly string[];
      /** In ms. */
      readonly timeout: number | undefined;
    }
  | { readonly type: 'stop'; readonly id: number };

/** Why a launcher has ended processes: it was told to, a limit was reached, or the program left them running. */
export type Stop = 'told' | 'timeout' | 'output' | 'left';

/** How a command has ended. */
export interface CommandEnd {
  readonly exitCode?: number | undefined;
  readonly signal?: string | undefined;
  readonly stop?: Stop | undefined;
  /** The code of the system's error, if it could not be started. */
  readonly errno?: string | undefined;
}

/** News of a command. Each message has the output since the one before. */
export interface FromLauncher {
  readonly id: number;
  readonly pid: number | undefined;
  readonly stdout: readonly Uint8Array[];
  readonly stderr: readonly Uint8Array[];
  readonly end: CommandEnd | undefined;
}
