// What the binding does for the kernel. Any of these may throw. The kernel is then in no defined state until the next `begin`.

/** Makes the memory at least this large. */
export declare function growTo(bytesCount: f64): void;

/** Takes a copy of whole TimeSeries messages. */
export declare function takeOutput(start: usize, end: usize): void;

/** The double that is nearest to a valid decimal number. */
export declare function nearestDouble(start: usize, end: usize): f64;
