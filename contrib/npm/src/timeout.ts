const STEPS = 4;

/**
 * Calls `expire` after about `ms`, and returns a timer for `clearInterval`.
 *
 * A node must not be blamed for time in which this process was throttled or busy. So the wait has several steps, of
 * which a stall of any length uses up only one, and the event loop reads its sockets once more before `expire`.
 */
export function startTimeout(ms: number, expire: () => void): NodeJS.Timeout {
  let stepsLeft = STEPS;
  const step = (): void => {
    stepsLeft--;
    if (stepsLeft > 0) return;
    clearInterval(timer);
    setImmediate(expire);
  };
  const timer = setInterval(step, Math.max(Math.ceil(ms / STEPS), 1));
  return timer;
}
