import { useEffect, useRef, useState } from "preact/hooks";

/** Returns a value that changes without an event, such as the time of the picture, and reads it at an interval. */
export function usePolled<T>(read: () => T, ms: number): T | undefined {
  const [value, setValue] = useState<T>();
  const latest = useRef(read);
  latest.current = read;
  useEffect(() => {
    const timer = setInterval(() => setValue(latest.current()), ms);
    return () => clearInterval(timer);
  }, [ms]);
  return value;
}
