/** Reads an environment variable. Some runtimes have no environment, and others throw unless the program may read it. */
export function variable(name: string): string | undefined {
  try {
    return process.env[name];
  } catch {
    return undefined;
  }
}
